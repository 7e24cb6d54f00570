/**
 * A Bloom filter that supports removal, by using 4-bit counters instead of bits. Fan, Cao, Almeida and Broder, "Summary
 * Cache", SIGCOMM 1998, section 5.
 *
 * A counter saturates at 15 and is then never decremented, which prevents false negatives. Remove only keys that were
 * added. Removing any other key can cause false negatives for the keys that share its counters, and the filter cannot
 * always detect this.
 */
import { ByteReader } from '../base/index.ts';
import type { Hash64 } from '../integrity/index.ts';
import { expectShape, position } from './bit-positions.ts';
import { encodeFilter } from './encode-filter.ts';
import { hashKey, type SketchKey } from './key-hash.ts';
import type { BloomSize } from './sizing.ts';

const VERSION = 1;
const SATURATED = 15;
const hash: Hash64 = { high: 0, low: 0 };

/**
 * A reference implementation: no Quorate feature uses it.
 */
export class CountingBloomFilter {
  readonly counters: number;
  readonly hashes: number;
  readonly #scale: number;
  /** The 4-bit counters, packed two per byte. */
  readonly #bytes: Uint8Array;

  /** `size.bits` is the number of counters, so the filter takes four times the memory of a plain Bloom filter. */
  constructor(size: BloomSize) {
    expectShape(size.bits, size.hashes);
    this.counters = size.bits;
    this.hashes = size.hashes;
    this.#scale = size.bits / 2 ** 32;
    this.#bytes = new Uint8Array(Math.ceil(size.bits / 2));
  }

  /** Decodes the output of `encode`. Throws `BytesError` or `RangeError` if the input is malformed. */
  static decode(bytes: Uint8Array): CountingBloomFilter {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version !== VERSION)
      throw new RangeError(`version ${VERSION} of a counting filter was expected, not ${version}`);
    const hashes = reader.u8();
    const bits = reader.uint(2 * reader.remaining);
    const filter = new CountingBloomFilter({ bits, hashes });
    filter.#bytes.set(reader.raw(filter.#bytes.length));
    reader.expectEnd();
    return filter;
  }

  get sizeBytes(): number {
    return this.#bytes.length;
  }

  /** Adds a key. O(hashes). */
  add(key: SketchKey): void {
    hashKey(key, hash);
    this.addHash(hash.high, hash.low);
  }

  /** Undoes one `add` of the key. Returns false and changes nothing if the key was definitely not added. O(hashes). */
  remove(key: SketchKey): boolean {
    hashKey(key, hash);
    return this.removeHash(hash.high, hash.low);
  }

  /** Returns false if the key is definitely absent, and true if it is probably present. O(hashes). */
  has(key: SketchKey): boolean {
    hashKey(key, hash);
    return this.hasHash(hash.high, hash.low);
  }

  addHash(high: number, low: number): void {
    this.#change(high, low, 1, this.hashes);
  }

  removeHash(high: number, low: number): boolean {
    if (!this.hasHash(high, low)) return false;
    // If a key has the same position twice and that counter is 1, the key was not added. Roll back in that case.
    const taken = this.#change(high, low, -1, this.hashes);
    if (taken < this.hashes) this.#change(high, low, 1, taken);
    return taken === this.hashes;
  }

  hasHash(high: number, low: number): boolean {
    let x = low;
    let y = high;
    for (let i = 1; i <= this.hashes; i++) {
      if (this.#counter(position(x, this.#scale)) === 0) return false;
      x = (x + y) | 0;
      y = (y + i) | 0;
    }
    return true;
  }

  /**
   * Returns an upper bound on how many times the key is present, or Infinity if its counters are saturated. O(hashes).
   */
  countOf(key: SketchKey): number {
    hashKey(key, hash);
    let x = hash.low;
    let y = hash.high;
    let least = SATURATED;
    for (let i = 1; i <= this.hashes; i++) {
      least = Math.min(least, this.#counter(position(x, this.#scale)));
      x = (x + y) | 0;
      y = (y + i) | 0;
    }
    return least === SATURATED ? Number.POSITIVE_INFINITY : least;
  }

  encode(): Uint8Array {
    return encodeFilter(VERSION, this.hashes, this.counters, this.#bytes);
  }

  #counter(at: number): number {
    return (this.#bytes[at >>> 1]! >> (4 * (at & 1))) & SATURATED;
  }

  /**
   * Adds `by` to a key's first `positions` counters, once per occurrence. Stops before a counter would go negative, and
   * returns the number processed.
   */
  #change(high: number, low: number, by: 1 | -1, positions: number): number {
    let x = low;
    let y = high;
    for (let i = 1; i <= positions; i++) {
      const at = position(x, this.#scale);
      const count = this.#counter(at);
      if (count + by < 0) return i - 1;
      if (count !== SATURATED) this.#bytes[at >>> 1]! += by << (4 * (at & 1));
      x = (x + y) | 0;
      y = (y + i) | 0;
    }
    return positions;
  }
}
