/**
 * Decides when to compact a log by key, and which part. It follows Apache Kafka ("Log Compaction" in its documentation;
 * `LogCleanerManager`; KIP-58 and KIP-354 for the lag limits).
 *
 *     | clean: at most one record per key | dirty: to be compacted            | not yet eligible            |
 *     start                           cleanedTo                              to                           end
 *
 * Only whole segments are compacted. The eligible part ends at the first segment that is active, reaches beyond the
 * high-water mark, or has a record younger than `minLagMs`.
 */
import { assert, type WallTime } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { SegmentSummary } from './retention.ts';

export interface CompactionOptions {
  /** The fraction of the eligible bytes that must be dirty to trigger a compaction. Default 0.5. */
  readonly dirtyRatioMin?: number;
  /** The minimum age of a compacted record. A reader that lags by less sees every record. Default 0. */
  readonly minLagMs?: number;
  /**
   * Dirty records older than this trigger a compaction regardless of the ratio. Set `segmentMs` no higher, so that the
   * active segment rolls in time. Default: no limit.
   */
  readonly maxLagMs?: number;
}

export interface CompactionPlan {
  /** The first dirty offset. */
  readonly from: number;
  /**
   * The exclusive end of the dirty range. Records that the range supersedes are dropped from the whole log before it.
   */
  readonly to: number;
  readonly dirtyRatio: number;
  /** Why to compact, or undefined if it is not needed. `horizon` means that a tombstone is due for removal. */
  readonly why: 'dirty' | 'lag' | 'horizon' | undefined;
}

/**
 * Plans a compaction. `cleanedTo` is where the last one ended, or 0. Records below `highWaterMark` are committed.
 * O(segments).
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/storage/log-store.ts.
 */
export function planCompaction(
  segments: readonly SegmentSummary[],
  cleanedTo: number,
  highWaterMark: number,
  now: WallTime,
  options: CompactionOptions = {},
): CompactionPlan {
  const { dirtyRatioMin = 0.5, minLagMs = 0, maxLagMs = Number.POSITIVE_INFINITY } = options;
  assert(dirtyRatioMin >= 0 && dirtyRatioMin <= 1, `dirtyRatioMin must be 0 to 1, not ${dirtyRatioMin}`);
  assert(minLagMs >= 0 && minLagMs <= maxLagMs, `minLagMs must be 0 to maxLagMs, not ${minLagMs}`);
  assert(highWaterMark >= Number.NEGATIVE_INFINITY, `highWaterMark must be a number, not ${highWaterMark}`);
  expectTime(now);
  const start = segments[0]?.baseOffset ?? 0;
  // `cleanedTo` may be outside the log, after retention or a truncation.
  const end = segments.at(-1)?.endOffset ?? 0;
  const from = cleanedTo < start || cleanedTo > end ? start : cleanedTo;
  let to = from;
  let [clean, dirty] = [0, 0];
  let [isLate, isHorizonDue] = [false, false];
  for (const segment of segments.slice(0, -1)) {
    const { endOffset, sizeBytes, firstTimestamp, maxTimestamp } = segment;
    const isYoung = maxTimestamp !== undefined && now - maxTimestamp < minLagMs;
    if (endOffset > highWaterMark || isYoung) break;
    if (segment.horizon !== undefined && now >= segment.horizon) isHorizonDue = true;
    if (endOffset <= from) {
      clean += sizeBytes;
      continue;
    }
    dirty += sizeBytes;
    to = endOffset;
    if (firstTimestamp !== undefined && now - firstTimestamp > maxLagMs) isLate = true;
  }
  const dirtyRatio = clean + dirty === 0 ? 0 : dirty / (clean + dirty);
  const isDirty = dirty > 0 && dirtyRatio >= dirtyRatioMin;
  return { from, to, dirtyRatio, why: isDirty ? 'dirty' : isLate ? 'lag' : isHorizonDue ? 'horizon' : undefined };
}
