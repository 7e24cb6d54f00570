/**
 * An in-memory segmented log with reads by offset or time, retention and compaction. It combines the parts of this
 * family as an on-disk log would. Use it for tests, simulations, and small state that need not survive a restart.
 */
import { assert, expectWellFormed, isBytes, textKey, type WallTime } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { mergeGroups, survival } from './compact.ts';
import { type CompactionOptions, type CompactionPlan, planCompaction } from './compaction-plan.ts';
import { KeyOffsets } from './key-offsets.ts';
import { frameBytes, type LogRecord, MemorySegment } from './memory-segment.ts';
import { type ExpiredSegment, expiredSegments, type RetentionPolicy, type SegmentSummary } from './retention.ts';
import type { SegmentIndexOptions } from './segment-index.ts';
import { rollReason, type SegmentRollOptions } from './segment-roll.ts';

export interface MemoryLogOptions {
  readonly index?: SegmentIndexOptions;
  readonly roll?: SegmentRollOptions;
  readonly retention?: RetentionPolicy;
  readonly compaction?: CompactionOptions & {
    /** How long a tombstone is kept after its first compaction. Default 24 hours. */
    readonly tombstoneMs?: number;
    /** Maximum number of distinct keys per compaction. A pass ends early if there are more. Default 1,000,000. */
    readonly keysMax?: number;
  };
}

const DAY_MS = 24 * 60 * 60 * 1000;
const SEGMENT_BYTES_MAX = 1024 ** 3;

/**
 * An in-memory segmented log with retention and compaction.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/storage/log-store.ts.
 */
export class MemoryLog {
  readonly #options: MemoryLogOptions;
  /** Never empty. The last one is the active segment. */
  readonly #segments: MemorySegment[];
  #highWaterMark = 0;
  #lowWaterMark = Number.POSITIVE_INFINITY;
  #cleanedTo = 0;
  #startedAt: WallTime | undefined;

  constructor(options: MemoryLogOptions = {}) {
    this.#options = options;
    this.#segments = [new MemorySegment(0, options.index ?? {})];
  }

  /** The first retained offset. */
  get startOffset(): number {
    return this.#segments[0]!.baseOffset;
  }

  /** The offset of the next record. */
  get endOffset(): number {
    return this.#active.endOffset;
  }

  /** The offset up to which the log has been compacted. */
  get cleanedTo(): number {
    return this.#cleanedTo;
  }

  get segments(): readonly SegmentSummary[] {
    return this.#segments.map(({ summary }) => summary);
  }

  /** Appends a record and returns its offset. An undefined `value` is a tombstone, which deletes the key. */
  append(
    record: { readonly key: string; readonly value: Uint8Array | undefined; readonly timestamp: WallTime },
    now: WallTime,
  ): number {
    const { value, timestamp } = record;
    // Reject keys that UTF-8 would alter. If two became equal, compaction would drop one key's value.
    const key = textKey(record.key);
    expectWellFormed(key, 'a key');
    expectTime(now);
    expectTime(timestamp, 'timestamp');
    if (value !== undefined && !isBytes(value)) throw new TypeError('a value must be bytes, or undefined');
    const offset = this.endOffset;
    const whole: LogRecord = { key, value, timestamp, offset, horizon: undefined };
    const { baseOffset, sizeBytes, index } = this.#active;
    const active = { baseOffset, sizeBytes, startedAt: this.#startedAt, isIndexFull: index.isFull };
    const batch = { lastOffset: offset, sizeBytes: frameBytes(whole) };
    if (rollReason(active, batch, now, this.#options.roll) !== undefined) {
      this.#segments.push(new MemorySegment(offset, this.#options.index ?? {}));
      this.#startedAt = undefined;
    }
    this.#startedAt ??= now;
    this.#active.append(whole);
    return offset;
  }

  /** Raises the high-water mark. Only the records below it are committed, and can be read or removed. */
  advance(highWaterMark: number): void {
    assert(highWaterMark <= this.endOffset, 'the high-water mark must not be beyond the end of the log');
    this.#highWaterMark = Math.max(this.#highWaterMark, highWaterMark);
  }

  /** Sets the low-water mark. Retention keeps the records from this offset on. */
  hold(lowWaterMark: number): void {
    assert(lowWaterMark >= Number.NEGATIVE_INFINITY, `lowWaterMark must be a number, not ${lowWaterMark}`);
    this.#lowWaterMark = lowWaterMark;
  }

  /** Returns up to `limit` committed records from `offset` on, in order. Compacted and expired offsets are skipped. */
  read(offset: number, limit: number): LogRecord[] {
    const records: LogRecord[] = [];
    for (const segment of this.#segments) {
      if (segment.endOffset <= offset) continue;
      for (const record of segment.from(offset)) {
        if (records.length >= limit || record.offset >= this.#highWaterMark) return records;
        records.push(record);
      }
    }
    return records;
  }

  /** Returns the offset of the first record whose timestamp is at least `time`, or undefined if there is none. */
  offsetAt(time: WallTime): number | undefined {
    for (const segment of this.#segments) {
      const offset = segment.offsetAt(time);
      if (offset !== undefined) return offset < this.#highWaterMark ? offset : undefined;
    }
    return undefined;
  }

  /** Applies the retention policy, and returns the segments that it removed. */
  retain(now: WallTime): ExpiredSegment[] {
    const marks = { highWaterMark: this.#highWaterMark, lowWaterMark: this.#lowWaterMark };
    const expired = expiredSegments(this.segments, this.#options.retention ?? {}, marks, now);
    this.#segments.splice(0, expired.length);
    return expired;
  }

  /** Compacts the log if the plan calls for it, and returns the plan. */
  compact(now: WallTime): CompactionPlan {
    const { tombstoneMs = DAY_MS, keysMax = 1_000_000, ...options } = this.#options.compaction ?? {};
    const plan = planCompaction(this.segments, this.#cleanedTo, this.#highWaterMark, now, options);
    if (plan.why === undefined) return plan;
    const latest = KeyOffsets.of(plan.from, plan.to, this.#recordsFrom(plan.from), keysMax);
    const closed = this.#segments.slice(0, -1).filter(({ baseOffset }) => baseOffset < latest.to);
    const groups = mergeGroups(closed, this.#options.roll?.segmentBytesMax ?? SEGMENT_BYTES_MAX);
    // Rewrite oldest first, so that a deleted value is removed before its tombstone.
    const compacted = groups.map((group) => this.#rewrite(group, latest, now, tombstoneMs));
    this.#segments.splice(0, closed.length, ...compacted);
    this.#cleanedTo = latest.to;
    return plan;
  }

  #rewrite(group: readonly MemorySegment[], latest: KeyOffsets, now: WallTime, tombstoneMs: number): MemorySegment {
    const into = new MemorySegment(group[0]!.baseOffset, this.#options.index ?? {});
    for (const segment of group) {
      for (const record of segment.from(segment.baseOffset)) {
        const fate = survival({ ...record, isTombstone: record.value === undefined }, latest, now, tombstoneMs);
        if (fate.kind === 'kept') into.append({ ...record, horizon: fate.horizon });
      }
    }
    into.endAt(group.at(-1)!.endOffset);
    return into;
  }

  *#recordsFrom(offset: number): Generator<LogRecord> {
    for (const segment of this.#segments) if (segment.endOffset > offset) yield* segment.from(offset);
  }

  get #active(): MemorySegment {
    return this.#segments.at(-1)!;
  }
}
