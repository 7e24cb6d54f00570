/**
 * Decides which records survive compaction: the latest one of each key, at its original offset. Tombstones follow
 * Apache Kafka's KIP-534. A tombstone is kept for `tombstoneMs` after its first compaction, so that a reader that has
 * seen the deleted value still reaches it. Removal therefore takes two passes: the first sets a delete horizon, and a
 * later one drops the tombstone after that time.
 */
import { assert, type WallTime } from '../base/index.ts';
import type { KeyedRecord, KeyOffsets } from './key-offsets.ts';

export interface CompactableRecord extends KeyedRecord {
  /** Whether the record deletes its key. */
  readonly isTombstone: boolean;
  /** The tombstone's delete horizon, stored with the record. Undefined until its first compaction. */
  readonly horizon: WallTime | undefined;
}

/** The result of compacting one record. A kept tombstone has a `horizon`, which must be stored with it. */
export type Survival = { readonly kind: 'dropped' } | { readonly kind: 'kept'; readonly horizon: WallTime | undefined };

const DROPPED: Survival = { kind: 'dropped' };
const KEPT: Survival = { kind: 'kept', horizon: undefined };

/** Decides whether a record survives compaction. Records at or after `latest.to` are always kept unchanged. O(1). */
export function survival(record: CompactableRecord, latest: KeyOffsets, now: WallTime, tombstoneMs: number): Survival {
  assert(tombstoneMs >= 0, `tombstoneMs must be >= 0, not ${tombstoneMs}`);
  if (record.offset >= latest.to) return { kind: 'kept', horizon: record.horizon };
  if (latest.supersedes(record)) return DROPPED;
  if (!record.isTombstone) return KEPT;
  const horizon = record.horizon ?? ((now + tombstoneMs) as WallTime);
  // Never drop a tombstone in its first pass, even if `tombstoneMs` is 0: the deleted value may still be being read.
  return record.horizon !== undefined && now >= horizon ? DROPPED : { kind: 'kept', horizon };
}

/** A segment to be compacted. Its current size and offsets are upper bounds on the result. */
export interface MergeableSegment {
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly sizeBytes: number;
}

/**
 * Groups adjacent segments to be merged, so that compaction does not leave many small ones. Each group stays within
 * `sizeBytesMax` and `offsetsMax`. O(segments).
 */
export function mergeGroups<S extends MergeableSegment>(
  segments: readonly S[],
  sizeBytesMax: number,
  offsetsMax: number = 2 ** 31 - 1,
): S[][] {
  const groups: S[][] = [];
  let sizeBytes = 0;
  for (const segment of segments) {
    const group = groups.at(-1);
    const first = group?.[0];
    const fits =
      first !== undefined &&
      sizeBytes + segment.sizeBytes <= sizeBytesMax &&
      segment.endOffset - first.baseOffset <= offsetsMax;
    if (fits) group!.push(segment);
    else groups.push([segment]);
    sizeBytes = fits ? sizeBytes + segment.sizeBytes : segment.sizeBytes;
  }
  return groups;
}
