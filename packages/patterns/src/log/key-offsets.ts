import { assert } from '../base/index.ts';

export interface KeyedRecord {
  readonly offset: number;
  readonly key: string;
}

/**
 * The offset map of a compaction: the latest offset of each key in a range of the log. The range ends when the map is
 * full. Kafka stores a 24-byte entry with a hash of each key. This stores the keys themselves, so they cannot collide.
 */
export class KeyOffsets {
  readonly #keysMax: number;
  readonly #offsets = new Map<string, number>();
  #to: number;

  /** Creates a map for the range that starts at `from` and holds at most `keysMax` distinct keys. */
  constructor(from: number, keysMax: number) {
    assert(keysMax >= 1, `keysMax must be >= 1, not ${keysMax}`);
    this.#keysMax = keysMax;
    this.#to = from;
  }

  /** Builds a map from the records in [from, to), in order. Its own `to` is lower if it filled up. O(records). */
  static of(from: number, to: number, records: Iterable<KeyedRecord>, keysMax: number): KeyOffsets {
    const latest = new KeyOffsets(from, keysMax);
    for (const record of records) if (record.offset >= to || !latest.add(record)) return latest;
    latest.#to = Math.max(from, to);
    return latest;
  }

  /** The exclusive end of the range that the map covers. */
  get to(): number {
    return this.#to;
  }

  get size(): number {
    return this.#offsets.size;
  }

  /** Adds a record. Returns false if the map is full, in which case the range ends before this record. */
  add({ offset, key }: KeyedRecord): boolean {
    assert(offset >= this.#to, 'records must be added in the order of their offsets');
    if (this.#offsets.size >= this.#keysMax && !this.#offsets.has(key)) {
      this.#to = offset;
      return false;
    }
    this.#offsets.set(key, offset);
    this.#to = offset + 1;
    return true;
  }

  /** Whether the range has a later record with the same key. O(1). */
  supersedes({ offset, key }: KeyedRecord): boolean {
    const last = this.#offsets.get(key);
    return last !== undefined && last > offset;
  }
}
