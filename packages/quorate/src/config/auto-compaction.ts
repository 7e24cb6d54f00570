/** `autoCompactionMode` and `autoCompactionRetention`, as etcd has them. */
import type { HistoryLimits } from '@quorate/cluster/node';

export const COMPACTION_MODES = ['periodic', 'revision'] as const;
export type CompactionMode = (typeof COMPACTION_MODES)[number];

/** What is kept in each mode when nothing is said. */
const DEFAULTS: Readonly<Record<CompactionMode, string>> = { periodic: '1h', revision: '100000' };
const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Undefined when `retention` is not one in that mode. 0 keeps all history, as long as there is room for it. */
export function historyLimits(mode: CompactionMode, retention: string | undefined): HistoryLimits | undefined {
  const text = (retention ?? DEFAULTS[mode]).trim();
  const number = /^\d+$/.test(text) ? Number(text) : undefined;
  if (mode === 'revision') return Number.isSafeInteger(number) ? { keepRevisions: number! } : undefined;
  // A bare number is of hours.
  const keepMs = number === undefined ? milliseconds(text) : number * UNITS['h']!;
  return keepMs !== undefined && Number.isSafeInteger(keepMs) ? { keepMs } : undefined;
}

/** `1h30m`, `90s`. */
function milliseconds(text: string): number | undefined {
  if (!/^(\d+(\.\d+)?(ms|s|m|h|d))+$/.test(text)) return undefined;
  let sum = 0;
  for (const [, count, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d)/g)) sum += Number(count) * UNITS[unit!]!;
  return Math.round(sum);
}
