/** Parses `autoCompactionMode` and `autoCompactionRetention`, which have the same meaning as in etcd. */
import type { HistoryLimits } from '@quorate/cluster/node';
import { parseDuration } from '@quorate/env';

export const COMPACTION_MODES = ['periodic', 'revision'] as const;
/** Whether history is compacted by age or by number of revisions. */
export type CompactionMode = (typeof COMPACTION_MODES)[number];

/** The default retention for each mode. */
const DEFAULTS: Readonly<Record<CompactionMode, string>> = { periodic: '1h', revision: '100000' };

/**
 * Returns undefined if `retention` is invalid for the mode. A retention of 0 keeps all history that fits in the quota.
 */
export function historyLimits(mode: CompactionMode, retention: string | undefined): HistoryLimits | undefined {
  const text = (retention ?? DEFAULTS[mode]).trim();
  const number = /^\d+$/.test(text) ? Number(text) : undefined;
  if (mode === 'revision') return Number.isSafeInteger(number) ? { keepRevisions: number! } : undefined;
  // A number without a unit means hours.
  const keepMs = Math.round(parseDuration(number === undefined ? text : `${text}h`) ?? Number.NaN);
  return Number.isSafeInteger(keepMs) ? { keepMs } : undefined;
}
