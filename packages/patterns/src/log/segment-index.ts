/**
 * The two sparse indexes of a segment: from offset to byte position, and from time to offset. Kreps, Narkhede, Rao,
 * "Kafka: a Distributed Messaging System for Log Processing", NetDB 2011, section 3.1 (offset index); Apache Kafka's
 * KIP-33 (time index).
 *
 * An index is only a hint. It returns a position at or before the target, from which the reader scans forward. It can
 * be rebuilt from the segment at any time, and is rebuilt whenever it is damaged or stale.
 *
 * Timestamps may be in any order. A time index entry means that no record up to its offset has a later timestamp.
 */
import { assert, ByteReader, BytesError, ByteWriter, type WallTime } from '../base/index.ts';
import { crc32c } from '../integrity/index.ts';
import { SparseIndex } from './sparse-index.ts';

/** The metadata of one batch of records, for indexing. */
export interface IndexedBatch {
  /** The offset of the batch's first record. */
  readonly firstOffset: number;
  /** The offset of the batch's last record. */
  readonly lastOffset: number;
  /** The highest timestamp in the batch. */
  readonly timestamp: WallTime;
  /** The batch's byte position within the segment. */
  readonly position: number;
  readonly sizeBytes: number;
}

/** The state of the segment that an index was saved for. The index is valid only while all these fields match. */
export interface IndexedSegment {
  readonly baseOffset: number;
  /** The offset after the last record. */
  readonly endOffset: number;
  readonly sizeBytes: number;
}

export interface SegmentIndexOptions {
  /** The number of segment bytes between index entries. Default 4,096. */
  readonly intervalBytes?: number;
  /** Maximum number of entries in each index. The segment should roll when it is reached. Default 1 Mi. */
  readonly entriesMax?: number;
}

export type SegmentIndexReading =
  | { readonly kind: 'read'; readonly index: SegmentIndex }
  /** The index must be rebuilt. */
  | { readonly kind: 'damaged' | 'stale'; readonly why: string };

const MAGIC = 0x7864_6e49;
const FORMAT_VERSION = 1;
const INTERVAL_BYTES = 4096;
const ENTRIES_MAX = 1024 * 1024;

/**
 * The sparse offset index and time index of one segment.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/storage/log-store.ts.
 */
export class SegmentIndex {
  readonly baseOffset: number;
  readonly #intervalBytes: number;
  readonly #entriesMax: number;
  /** First offset of a batch → its position. */
  readonly #offsets = new SparseIndex();
  /** Highest timestamp so far → last offset of the batch. */
  readonly #times = new SparseIndex();
  #sizeBytes = 0;
  #indexedBytes = Number.NEGATIVE_INFINITY;
  #endOffset: number;
  #maxTimestamp = Number.NEGATIVE_INFINITY;

  constructor(baseOffset: number, options: SegmentIndexOptions = {}) {
    this.baseOffset = baseOffset;
    this.#endOffset = baseOffset;
    this.#intervalBytes = options.intervalBytes ?? INTERVAL_BYTES;
    this.#entriesMax = options.entriesMax ?? ENTRIES_MAX;
    assert(this.#intervalBytes >= 1, `intervalBytes must be >= 1, not ${this.#intervalBytes}`);
    assert(this.#entriesMax >= 1, `entriesMax must be >= 1, not ${this.#entriesMax}`);
  }

  /** Builds an index from all batches of a segment, in order. O(batches). */
  static rebuild(baseOffset: number, batches: Iterable<IndexedBatch>, options?: SegmentIndexOptions): SegmentIndex {
    const index = new SegmentIndex(baseOffset, options);
    for (const batch of batches) index.append(batch);
    return index;
  }

  /** Decodes a saved index, and checks that it is intact and matches the segment. */
  static read(bytes: Uint8Array, segment: IndexedSegment, options?: SegmentIndexOptions): SegmentIndexReading {
    const body = bytes.length - 4;
    if (body < 0 || new ByteReader(bytes, body).u32() !== crc32c(0, bytes, 0, body))
      return { kind: 'damaged', why: 'the index has a wrong CRC' };
    try {
      const r = new ByteReader(bytes, 0, body);
      if (r.u32() !== MAGIC) return { kind: 'damaged', why: 'the index has a wrong magic number' };
      const version = r.u32();
      if (version !== FORMAT_VERSION) return { kind: 'stale', why: `the index has format version ${version}` };
      const [baseOffset, endOffset, sizeBytes] = [r.uint(), r.uint(), r.uint()];
      if (baseOffset !== segment.baseOffset || endOffset !== segment.endOffset || sizeBytes !== segment.sizeBytes)
        return { kind: 'stale', why: 'the index belongs to another segment, or to another state of this one' };
      const index = new SegmentIndex(baseOffset, options);
      readPairs(r, index.#offsets);
      readPairs(r, index.#times);
      index.#maxTimestamp = r.f64();
      r.expectEnd();
      index.#endOffset = endOffset;
      index.#sizeBytes = sizeBytes;
      const last = index.#offsets.size - 1;
      if (last >= 0) index.#indexedBytes = index.#offsets.valueAt(last);
      return { kind: 'read', index };
    } catch (error) {
      if (error instanceof BytesError) return { kind: 'damaged', why: error.message };
      throw error;
    }
  }

  /** The number of entries in the larger of the two indexes. */
  get size(): number {
    return Math.max(this.#offsets.size, this.#times.size);
  }

  get isFull(): boolean {
    return this.size >= this.#entriesMax;
  }

  /** The greatest timestamp of the segment; undefined when it is empty. */
  get maxTimestamp(): WallTime | undefined {
    return this.#maxTimestamp === Number.NEGATIVE_INFINITY ? undefined : (this.#maxTimestamp as WallTime);
  }

  /** Indexes a batch that was appended to the segment. Amortised O(1). */
  append(batch: IndexedBatch): void {
    assert(batch.firstOffset >= this.#endOffset, 'batches must be appended in the order of their offsets');
    assert(batch.position >= this.#sizeBytes, 'batches must be appended in the order of their positions');
    this.#maxTimestamp = Math.max(this.#maxTimestamp, batch.timestamp);
    if (batch.position - this.#indexedBytes >= this.#intervalBytes && !this.isFull) {
      this.#offsets.append(batch.firstOffset, batch.position);
      this.#times.append(this.#maxTimestamp, batch.lastOffset);
      this.#indexedBytes = batch.position;
    }
    this.#endOffset = batch.lastOffset + 1;
    this.#sizeBytes = batch.position + batch.sizeBytes;
  }

  /** Returns the position of a batch from which to scan for `offset`. No earlier batch contains it. O(log n). */
  positionOf(offset: number): number {
    const count = this.#offsets.countBelow(offset + 1);
    return count === 0 ? 0 : this.#offsets.valueAt(count - 1);
  }

  /** Returns the offset from which to scan for the first record whose timestamp is at least `time`. O(log n). */
  offsetAt(time: WallTime): number {
    const count = this.#times.countBelow(time);
    return count === 0 ? this.baseOffset : this.#times.valueAt(count - 1) + 1;
  }

  /**
   * Updates the index after the segment was truncated to end before `offset`, at `sizeBytes`. `maxTimestamp` may still
   * be that of a removed record; use `rebuild` if that matters.
   */
  truncate(offset: number, sizeBytes: number): void {
    let offsets = this.#offsets.countBelow(offset);
    while (offsets > 0 && this.#offsets.valueAt(offsets - 1) >= sizeBytes) offsets -= 1;
    this.#offsets.truncate(offsets);
    let times = this.#times.size;
    while (times > 0 && this.#times.valueAt(times - 1) >= offset) times -= 1;
    this.#times.truncate(times);
    this.#endOffset = Math.min(this.#endOffset, offset);
    this.#sizeBytes = sizeBytes;
    const last = this.#offsets.size - 1;
    this.#indexedBytes = last < 0 ? Number.NEGATIVE_INFINITY : this.#offsets.valueAt(last);
  }

  /** Encodes the index, to be stored with the segment once it is closed. */
  toBytes(): Uint8Array {
    const w = new ByteWriter(64 + this.size * 8);
    w.u32(MAGIC);
    w.u32(FORMAT_VERSION);
    w.uint(this.baseOffset);
    w.uint(this.#endOffset);
    w.uint(this.#sizeBytes);
    writePairs(w, this.#offsets);
    writePairs(w, this.#times);
    w.f64(this.#maxTimestamp);
    const body = w.take();
    const bytes = new Uint8Array(body.length + 4);
    bytes.set(body);
    w.u32(crc32c(0, body));
    bytes.set(w.take(), body.length);
    return bytes;
  }
}

/** Delta-encodes the entries as varints. Keys are signed, because the first timestamp may be negative. */
function writePairs(w: ByteWriter, pairs: SparseIndex): void {
  w.uint(pairs.size);
  let [key, value] = [0, 0];
  for (let at = 0; at < pairs.size; at++) {
    w.int(pairs.keyAt(at) - key);
    w.uint(pairs.valueAt(at) - value);
    [key, value] = [pairs.keyAt(at), pairs.valueAt(at)];
  }
}

function readPairs(r: ByteReader, into: SparseIndex): void {
  let [key, value] = [0, 0];
  for (let left = r.count(2); left > 0; left--) {
    key += r.int();
    value += r.uint();
    into.append(key, value);
  }
}
