/**
 * A Bloom filter: a set with false positives but no false negatives. Bloom, "Space/Time Trade-offs in Hash Coding with
 * Allowable Errors", CACM 1970.
 *
 * It does not support removal or resizing. Choose its size with `bloomSize`. Keys are hashed by `hashKey`.
 */
import { ByteReader } from '../base/index.ts';
import type { Hash64 } from '../integrity/index.ts';
import { expectShape, position } from './bit-positions.ts';
import { encodeFilter } from './encode-filter.ts';
import { hashKey, type SketchKey } from './key-hash.ts';
import type { BloomSize } from './sizing.ts';

const VERSION = 1;
const hash: Hash64 = { high: 0, low: 0 };

export class BloomFilter {
  readonly bits: number;
  readonly hashes: number;
  readonly #scale: number;
  readonly #bytes: Uint8Array;

  constructor(size: BloomSize) {
    expectShape(size.bits, size.hashes);
    this.bits = size.bits;
    this.hashes = size.hashes;
    this.#scale = size.bits / 2 ** 32;
    this.#bytes = new Uint8Array(Math.ceil(size.bits / 8));
  }

  /** Decodes the output of `encode`. Throws `BytesError` or `RangeError` if the input is malformed. */
  static decode(bytes: Uint8Array): BloomFilter {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version !== VERSION) throw new RangeError(`version ${VERSION} of a Bloom filter was expected, not ${version}`);
    const hashes = reader.u8();
    const bits = reader.uint(8 * reader.remaining);
    const filter = new BloomFilter({ bits, hashes });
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

  /** Returns false if the key was definitely never added, and true if it probably was. O(hashes). */
  has(key: SketchKey): boolean {
    hashKey(key, hash);
    return this.hasHash(hash.high, hash.low);
  }

  addHash(high: number, low: number): void {
    let x = low;
    let y = high;
    for (let i = 1; i <= this.hashes; i++) {
      const at = position(x, this.#scale);
      this.#bytes[at >>> 3]! |= 1 << (at & 7);
      x = (x + y) | 0;
      y = (y + i) | 0;
    }
  }

  hasHash(high: number, low: number): boolean {
    let x = low;
    let y = high;
    for (let i = 1; i <= this.hashes; i++) {
      const at = position(x, this.#scale);
      if ((this.#bytes[at >>> 3]! & (1 << (at & 7))) === 0) return false;
      x = (x + y) | 0;
      y = (y + i) | 0;
    }
    return true;
  }

  /** Adds all keys of `other`. Throws `RangeError` unless it has the same `bits` and `hashes`. O(bits). */
  merge(other: BloomFilter): void {
    if (other.bits !== this.bits || other.hashes !== this.hashes)
      throw new RangeError(
        `cannot merge: expected a filter of ${this.bits} bits and ${this.hashes} hashes, got ${other.bits} bits and ${other.hashes} hashes`,
      );
    for (let i = 0; i < this.#bytes.length; i++) this.#bytes[i]! |= other.#bytes[i]!;
  }

  /**
   * Estimates the number of distinct keys as −m/k · ln(1 − set/m) (Swamidass and Baldi 2007). Returns Infinity if all
   * bits are set. O(bits).
   */
  estimateItems(): number {
    let set = 0;
    for (const byte of this.#bytes) for (let rest = byte; rest !== 0; rest &= rest - 1) set += 1;
    return (-this.bits / this.hashes) * Math.log(1 - set / this.bits);
  }

  encode(): Uint8Array {
    return encodeFilter(VERSION, this.hashes, this.bits, this.#bytes);
  }
}
