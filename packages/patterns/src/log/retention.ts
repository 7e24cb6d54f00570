/**
 * Retention by age and size, following Apache Kafka (`retention.ms`, `retention.bytes`). Whole segments are removed,
 * oldest first. The active segment is always kept, as is everything from the high-water or low-water mark on.
 *
 * A segment's age is that of its newest record. A record with a future timestamp therefore pins its segment, so
 * validate timestamps on append.
 */
import { assert, type WallTime } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

/** A segment's metadata, for retention and compaction. The last segment of a list is the active one. */
export interface SegmentSummary {
  readonly baseOffset: number;
  /** The offset after the last record. */
  readonly endOffset: number;
  readonly sizeBytes: number;
  /** The timestamp of the first record. Undefined if the segment is empty. */
  readonly firstTimestamp: WallTime | undefined;
  /** The highest timestamp of any record. Undefined if the segment is empty. */
  readonly maxTimestamp: WallTime | undefined;
  /** The earliest delete horizon among the segment's tombstones, if any has one. */
  readonly horizon?: WallTime | undefined;
}

export interface RetentionPolicy {
  /** The maximum age of a segment. Default: no limit. */
  readonly retentionMs?: number;
  /** The target size. The log keeps at least this much, and less than one segment more. Default: no limit. */
  readonly retentionBytes?: number;
}

export interface LogMarks {
  /** The records below this offset are committed. */
  readonly highWaterMark: number;
  /** No reader needs the records below this offset. Use `Infinity` if readers are not tracked. */
  readonly lowWaterMark: number;
}

export interface ExpiredSegment {
  readonly baseOffset: number;
  readonly why: 'age' | 'size';
}

/**
 * Returns the segments that can be removed, oldest first. O(segments).
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/storage/log-store.ts.
 */
export function expiredSegments(
  segments: readonly SegmentSummary[],
  policy: RetentionPolicy,
  marks: LogMarks,
  now: WallTime,
): ExpiredSegment[] {
  const { retentionMs = Number.POSITIVE_INFINITY, retentionBytes = Number.POSITIVE_INFINITY } = policy;
  assert(retentionMs >= 0, `retentionMs must be >= 0, not ${retentionMs}`);
  assert(retentionBytes >= 0, `retentionBytes must be >= 0, not ${retentionBytes}`);
  const { highWaterMark, lowWaterMark } = marks;
  // Reject NaN, which would disable the protection that the marks give.
  assert(highWaterMark >= Number.NEGATIVE_INFINITY, `highWaterMark must be a number, not ${highWaterMark}`);
  assert(lowWaterMark >= Number.NEGATIVE_INFINITY, `lowWaterMark must be a number, not ${lowWaterMark}`);
  expectTime(now);
  const expired: ExpiredSegment[] = [];
  let left = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  for (const segment of segments.slice(0, -1)) {
    const { baseOffset, endOffset, sizeBytes, maxTimestamp } = segment;
    if (endOffset > Math.min(highWaterMark, lowWaterMark)) break;
    const isOld = now - (maxTimestamp ?? Number.NEGATIVE_INFINITY) > retentionMs;
    const isTooMuch = left - sizeBytes >= retentionBytes;
    // Stop here even if a later segment is older, so that the log has no gaps.
    if (!isOld && !isTooMuch) break;
    expired.push({ baseOffset, why: isOld ? 'age' : 'size' });
    left -= sizeBytes;
  }
  return expired;
}
