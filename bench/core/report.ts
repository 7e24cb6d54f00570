import { BASELINE } from '../checkout.ts';

/** One metric, measured several times for each contender. */
export interface Figure {
  readonly label: string;
  readonly unit: string;
  /** Whether higher or lower values are better. */
  readonly better: 'higher' | 'lower';
  /** Samples by contender name. The first contender is the baseline for the ratios. */
  readonly samples: ReadonlyMap<string, readonly number[]>;
  /** The target ratio by contender name, for contenders that have one. */
  readonly targets?: Readonly<Record<string, number>>;
}

export function median(samples: readonly number[]): number {
  const sorted = [...samples].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.NaN;
}

const digits = (value: number): string =>
  value >= 100 ? Math.round(value).toLocaleString('en-US') : value.toPrecision(3);

/** Returns a contender's ratio to the baseline. Above 1 always means better, also where lower values are better. */
export function ratio(figure: Figure, name: string): number {
  const [[, peer]] = [...figure.samples] as [[string, readonly number[]]];
  const own = median(figure.samples.get(name) ?? []);
  return figure.better === 'higher' ? own / median(peer) : median(peer) / own;
}

/** Formats a Markdown table with the median, the range and the ratio to the baseline. */
export function table(figures: readonly Figure[]): string {
  const lines = ['| Workload | Implementation | Median (min – max) | Ratio | Target |', '|---|---|---|---|---|'];
  for (const figure of figures) {
    let first = true;
    for (const [name, samples] of figure.samples) {
      const shown = `${digits(median(samples))} (${digits(Math.min(...samples))} – ${digits(Math.max(...samples))}) ${figure.unit}`;
      const target = figure.targets?.[name];
      const times = ratio(figure, name);
      const against = first ? '1' : Number.isFinite(times) ? `${times.toFixed(2)}×` : '–';
      const held = target === undefined ? '' : `≥ ${target}× ${ratio(figure, name) >= target ? 'reached' : 'missed'}`;
      lines.push(`| ${first ? figure.label : ''} | ${name} | ${shown} | ${against} | ${held} |`);
      first = false;
    }
  }
  return `${lines.join('\n')}\n`;
}

/** Puts the best peer first, because the first contender is the baseline of the ratios. */
export function againstBestOf(figure: Figure, isPeer: (name: string) => boolean): Figure {
  const sign = figure.better === 'higher' ? -1 : 1;
  const peers = [...figure.samples].filter(([name]) => isPeer(name));
  peers.sort(([, a], [, b]) => sign * (median(a) - median(b)));
  return { ...figure, samples: new Map([...peers, ...figure.samples]) };
}

export const againstBestPeer = (figure: Figure): Figure =>
  againstBestOf(figure, (name) => name !== 'Quorate' && name !== BASELINE);
