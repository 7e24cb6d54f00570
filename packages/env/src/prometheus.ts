/** Prometheus's text format. */
import type { Histogram } from './histogram.ts';

/** One Prometheus metric family, for text format 0.0.4. */
export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly samples: readonly {
    readonly labels?: Readonly<Record<string, string>>;
    readonly value: number;
    /** Appended to the family's name for the samples of a histogram. */
    readonly suffix?: '_bucket' | '_sum' | '_count';
  }[];
}

/** Builds a histogram family with cumulative buckets, from one histogram per set of labels. */
export function histogramMetric(
  name: string,
  help: string,
  histograms: readonly { readonly labels?: Readonly<Record<string, string>>; readonly histogram: Histogram }[],
): Metric {
  const samples: Metric['samples'][number][] = [];
  for (const { labels = {}, histogram } of histograms) {
    const { boundsSeconds, counts, sumSeconds } = histogram;
    let count = 0;
    for (const [at, within] of counts.entries()) {
      count += within;
      const le = boundsSeconds[at] ?? Number.POSITIVE_INFINITY;
      samples.push({ labels: { ...labels, le: numberText(le) }, value: count, suffix: '_bucket' });
    }
    samples.push({ labels, value: sumSeconds, suffix: '_sum' }, { labels, value: count, suffix: '_count' });
  }
  return { name, help, type: 'histogram', samples };
}

const escapeHelp = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
const escapeLabel = (value: string): string => escapeHelp(value).replaceAll('"', '\\"');
/** Formats a number as Prometheus parses it, with `+Inf` and `-Inf`. */
const numberText = (value: number): string =>
  Math.abs(value) === Number.POSITIVE_INFINITY ? `${value > 0 ? '+' : '-'}Inf` : String(value);

const NAME = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;
const LABEL = /^[a-zA-Z_][a-zA-Z0-9_]*$/;

/** Validates a name, because Prometheus discards the whole scrape if one name is invalid. */
function expectName(what: string, name: string, pattern: RegExp): void {
  if (!pattern.test(name))
    throw new TypeError(`${what} "${name}" is not valid for Prometheus: it must match ${pattern.source}`);
}

function sampleLine(name: string, labels: Readonly<Record<string, string>>, value: number): string {
  const shown = Object.entries(labels).map(([key, text]) => {
    expectName(`${name}: the label`, key, LABEL);
    return `${key}="${escapeLabel(text)}"`;
  });
  return `${name}${shown.length > 0 ? `{${shown.join(',')}}` : ''} ${numberText(value)}`;
}

/**
 * Formats metric families in the Prometheus text format, in time linear in the number of samples. Families with the
 * same name are merged, and keep the help and type of the first.
 *
 * @throws TypeError if a metric or label name is invalid.
 */
export function formatMetrics(metrics: readonly Metric[]): string {
  const families = new Map<string, string[]>();
  for (const { name, help, type, samples } of metrics) {
    let lines = families.get(name);
    if (lines === undefined) {
      expectName('the metric name', name, NAME);
      lines = [`# HELP ${name} ${escapeHelp(help)}`, `# TYPE ${name} ${type}`];
      families.set(name, lines);
    }
    for (const { labels, value, suffix = '' } of samples) lines.push(sampleLine(name + suffix, labels ?? {}, value));
  }
  return `${[...families.values()].flat().join('\n')}\n`;
}
