import { median } from '../core/report.ts';
import type { Result, RowResult } from './row.ts';

/** The comparison of Quorate with one peer in one row. */
export interface Line {
  readonly label: string;
  readonly peer: string;
  readonly ours: string;
  readonly theirs: string;
  /** The peer's median cost divided by ours. Above 1 means that Quorate is cheaper. */
  readonly ratio: number;
  readonly target: number;
  readonly isReached: boolean;
}

export function linesOf(row: RowResult): Line[] {
  const [ours, ...peers] = row.results as [Result, ...Result[]];
  return peers.map((peer) => {
    const ratio = median(peer.samples) / median(ours.samples);
    return {
      label: row.label,
      peer: peer.kind === undefined ? peer.name : `${peer.name} (${peer.kind})`,
      ours: shown(row, ours),
      theirs: shown(row, peer),
      ratio,
      target: row.target,
      isReached: ratio >= row.target,
    };
  });
}

/** Formats a Markdown table with one line per row. An asterisk marks a comparison that misses its target. */
export function tableOf(rows: readonly RowResult[]): string {
  const lines = rows.map((row) => {
    const peers = linesOf(row).map(
      ({ peer, theirs, ratio, isReached }) => `${peer} ${theirs}, ${times(ratio)}${isReached ? '' : '\\*'}`,
    );
    return `| ${row.label} | ${shown(row, row.results[0]!)} | ${peers.join('; ')} |`;
  });
  return ['| Operation | Quorate | Peers, and their cost relative to Quorate |', '|---|---|---|', ...lines].join('\n');
}

/** Returns the typical spread: for half of the sides, all rounds lie within these fractions of the side's median. */
export function spreadOf(rows: readonly RowResult[]): { readonly below: number; readonly above: number } {
  const repeated = rows.flatMap(({ results }) => results).filter(({ samples }) => samples.length > 1);
  const ofMedian = (pick: (...samples: number[]) => number): number =>
    median(repeated.map(({ samples }) => pick(...samples) / median(samples)));
  return repeated.length === 0
    ? { below: 0, above: 0 }
    : { below: 1 - ofMedian(Math.min), above: ofMedian(Math.max) - 1 };
}

export const times = (ratio: number): string =>
  `${ratio >= 100 ? Math.round(ratio).toLocaleString('en-US') : ratio >= 10 ? ratio.toFixed(0) : ratio.toPrecision(2)}×`;

const shown = (row: RowResult, { samples }: Result): string =>
  (row.measures === 'time' ? timeText : sizeText)(median(samples));

const TIME_UNITS = ['ns', 'µs', 'ms', 's'] as const;
const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB'] as const;

const timeText = (ns: number): string => scaled(ns, 1000, TIME_UNITS);
const sizeText = (bytes: number): string => scaled(bytes, 1024, SIZE_UNITS);

function scaled(value: number, step: number, units: readonly string[]): string {
  let rest = value;
  let at = 0;
  for (; rest >= step && at + 1 < units.length; at++) rest /= step;
  return `${rest >= 100 || (at === 0 && step === 1024) ? rest.toFixed(0) : rest.toPrecision(3)} ${units[at]}`;
}
