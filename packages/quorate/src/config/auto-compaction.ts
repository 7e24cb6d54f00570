/** Parses `autoCompactionMode` and `autoCompactionRetention`, which have the same meaning as in etcd. */
import type { HistoryLimits } from '@quorate/cluster/node';

export const COMPACTION_MODES = ['periodic', 'revision'] as const;
/** Whether history is compacted by age or by number of revisions. */
export type CompactionMode = (typeof COMPACTION_MODES)[number];

/** The default retention for each mode. */
const DEFAULTS: Readonly<Record<CompactionMode, string>> = { periodic: '1h', revision: '100000' };
const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/**
 * Returns undefined if `retention` is invalid for the mode. A retention of 0 keeps all history that fits in the quota.
 */
export function historyLimits(mode: CompactionMode, retention: string | undefined): HistoryLimits | undefined {
  const text = (retention ?? DEFAULTS[mode]).trim();
  const number = /^\d+$/.test(text) ? Number(text) : undefined;
  if (mode === 'revision') return Number.isSafeInteger(number) ? { keepRevisions: number! } : undefined;
  // A number without a unit means hours.
  const keepMs = number === undefined ? milliseconds(text) : number * UNITS['h']!;
  return keepMs !== undefined && Number.isSafeInteger(keepMs) ? { keepMs } : undefined;
}

/** Parses a duration such as `1h30m` or `90s`. */
function milliseconds(text: string): number | undefined {
  if (!/^(\d+(\.\d+)?(ms|s|m|h|d))+$/.test(text)) return undefined;
  let sum = 0;
  for (const [, count, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h|d)/g)) sum += Number(count) * UNITS[unit!]!;
  return Math.round(sum);
}
