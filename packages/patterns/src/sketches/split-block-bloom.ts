/**
 * A Bloom filter made of 256-bit blocks. A key sets one bit in each of the eight words of one block, so it touches one
 * cache line. Putze, Sanders and Singler 2007. It is bit-compatible with Parquet ("Parquet Bloom Filter", Apache
 * Parquet format, sections "Algorithm" and "File format").
 *
 * Insertions and positive lookups are about a third faster than in the plain filter. Negative lookups in a small filter
 * are no faster. It needs 10 to 20% more space for the same false-positive rate. Size it with `splitBlockBlocks` for
 * files, or `splitBlockBlocksMin` for memory.
 */
import { ByteReader, BytesError, ByteWriter } from '../base/index.ts';
import type { Hash64 } from '../integrity/index.ts';
import { hashKey, type SketchKey } from './key-hash.ts';

const BLOCK_BYTES = 32;
const BLOCKS_MAX = 2 ** 26;
// The specification's eight odd numbers, one for each word.
const SALT_0 = 0x47b6137b;
const SALT_1 = 0x44974d91;
const SALT_2 = 0x8824ad5b;
const SALT_3 = 0xa2b7289d;
const SALT_4 = 0x705495c7;
const SALT_5 = 0x2df1424b;
const SALT_6 = 0x9efc4947;
const SALT_7 = 0x5c6bfb31;
/**
 * The rest of the Thrift compact header after field 1 (the length): algorithm BLOCK, hash XXHASH, compression
 * UNCOMPRESSED, stop.
 */
const HEADER_END: Uint8Array = Uint8Array.of(0x1c, 0x1c, 0, 0, 0x1c, 0x1c, 0, 0, 0x1c, 0x1c, 0, 0, 0);
const HEADER_LENGTH_FIELD = 0x15;
const hash: Hash64 = { high: 0, low: 0 };

/**
 * A reference implementation: no Quorate feature uses it.
 */
export class SplitBlockBloomFilter {
  readonly blocks: number;
  readonly #words: Int32Array;

  constructor(blocks: number) {
    if (!Number.isInteger(blocks) || blocks < 1 || blocks > BLOCKS_MAX)
      throw new RangeError(`blocks must be an integer from 1 to 2^26, not ${blocks}`);
    this.blocks = blocks;
    this.#words = new Int32Array(blocks * 8);
  }

  /**
   * Decodes a filter in Parquet's format (header and bitset). Throws `BytesError` or `RangeError` if it is malformed or
   * unsupported.
   */
  static decode(bytes: Uint8Array): SplitBlockBloomFilter {
    const reader = new ByteReader(bytes);
    if (reader.u8() !== HEADER_LENGTH_FIELD)
      throw new BytesError('the header of a Bloom filter must start with its length', 0);
    // The length is zigzag-encoded and never negative.
    const zigzag = reader.uint(2 * BLOCKS_MAX * BLOCK_BYTES);
    const length = zigzag / 2;
    const rest = reader.raw(HEADER_END.length);
    if (!rest.every((byte, i) => byte === HEADER_END[i]))
      throw new BytesError('only uncompressed BLOCK filters with XXHASH are supported', reader.offset);
    if (length % BLOCK_BYTES !== 0)
      throw new BytesError(`a bitset must have whole blocks of 32 bytes, not ${length}`, reader.offset);
    const filter = new SplitBlockBloomFilter(length / BLOCK_BYTES);
    for (let i = 0; i < filter.#words.length; i++) filter.#words[i] = reader.u32();
    reader.expectEnd();
    return filter;
  }

  get sizeBytes(): number {
    return this.blocks * BLOCK_BYTES;
  }

  /** Adds a key. For a Parquet column, pass the value in plain encoding, without the length prefix for BYTE_ARRAY. */
  add(key: SketchKey): void {
    hashKey(key, hash);
    this.addHash(hash.high, hash.low);
  }

  /** Returns false if the key was definitely never added, and true if it probably was. */
  has(key: SketchKey): boolean {
    hashKey(key, hash);
    return this.hasHash(hash.high, hash.low);
  }

  addHash(high: number, low: number): void {
    const words = this.#words;
    const at = this.#block(high) * 8;
    words[at + 0]! |= 1 << (Math.imul(low, SALT_0) >>> 27);
    words[at + 1]! |= 1 << (Math.imul(low, SALT_1) >>> 27);
    words[at + 2]! |= 1 << (Math.imul(low, SALT_2) >>> 27);
    words[at + 3]! |= 1 << (Math.imul(low, SALT_3) >>> 27);
    words[at + 4]! |= 1 << (Math.imul(low, SALT_4) >>> 27);
    words[at + 5]! |= 1 << (Math.imul(low, SALT_5) >>> 27);
    words[at + 6]! |= 1 << (Math.imul(low, SALT_6) >>> 27);
    words[at + 7]! |= 1 << (Math.imul(low, SALT_7) >>> 27);
  }

  hasHash(high: number, low: number): boolean {
    const words = this.#words;
    const at = this.#block(high) * 8;
    // Test all words without branching, because they are in the same cache line.
    return (
      ((words[at + 0]! >>> (Math.imul(low, SALT_0) >>> 27)) &
        (words[at + 1]! >>> (Math.imul(low, SALT_1) >>> 27)) &
        (words[at + 2]! >>> (Math.imul(low, SALT_2) >>> 27)) &
        (words[at + 3]! >>> (Math.imul(low, SALT_3) >>> 27)) &
        (words[at + 4]! >>> (Math.imul(low, SALT_4) >>> 27)) &
        (words[at + 5]! >>> (Math.imul(low, SALT_5) >>> 27)) &
        (words[at + 6]! >>> (Math.imul(low, SALT_6) >>> 27)) &
        (words[at + 7]! >>> (Math.imul(low, SALT_7) >>> 27)) &
        1) !==
      0
    );
  }

  /** Adds all keys of `other`. Throws `RangeError` unless it has the same number of blocks. */
  merge(other: SplitBlockBloomFilter): void {
    if (other.blocks !== this.blocks)
      throw new RangeError(`cannot merge: expected a filter of ${this.blocks} blocks, got ${other.blocks}`);
    for (let i = 0; i < this.#words.length; i++) this.#words[i]! |= other.#words[i]!;
  }

  /** Encodes the filter in Parquet's format (header and bitset). */
  encode(): Uint8Array {
    const writer = new ByteWriter(32 + this.sizeBytes);
    writer.u8(HEADER_LENGTH_FIELD);
    writer.uint(2 * this.sizeBytes);
    writer.raw(HEADER_END);
    for (const word of this.#words) writer.u32(word);
    return writer.take();
  }

  /** ⌊high · blocks / 2^32⌋, in two halves, because the product may exceed 2^53. */
  #block(high: number): number {
    const upper = (high >>> 16) * this.blocks;
    const lower = (high & 0xffff) * this.blocks;
    return Math.floor((upper + Math.floor(lower / 0x1_0000)) / 0x1_0000);
  }
}
