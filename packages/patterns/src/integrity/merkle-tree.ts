/**
 * A hash tree over a fixed number of buckets, for comparing large key spaces between replicas. Merkle, "A Digital
 * Signature Based on a Conventional Encryption Function", 1987; used for anti-entropy in DeCandia et al., "Dynamo",
 * SOSP 2007, section 4.7.
 *
 * A key's hash selects its bucket. A bucket stores the sum of its items' fingerprints modulo 2^128, so adding or
 * removing an item is O(1) and reads no other items. An inner node stores the digest of its sixteen children and is
 * computed lazily.
 *
 *     level 0            root
 *     level 1      0  1  …  15               16^level nodes
 *     …
 *     level L   the 16^L buckets
 *
 * `MerkleDiff` compares two trees of the same shape and returns the differing buckets. Both sides then exchange the
 * items in those buckets, about n / 16^L each. Choose L with `levelsFor`.
 *
 * An attacker who can choose many items can forge a sum. To prevent this, use keyed fingerprints (`sipHash`, or an HMAC
 * with a shared secret).
 */
import type { Digest } from './digest.ts';

const FANOUT = 16;
const LEVELS_MAX = 6;
/** The size of a node's hash, in bytes. */
export const MERKLE_HASH_BYTES: number = 16;

export interface MerkleTreeOptions {
  /** The depth, from 1 to 6. The tree has 16^levels buckets and uses about 17 bytes per bucket. */
  readonly levels: number;
  /** Hashes a node's children. It must produce at least 16 bytes, of which the first 16 are used. */
  readonly digest: Digest<'adversaries'>;
}

/** Returns the number of levels at which a bucket holds about one to sixteen of `items` items. */
export function levelsFor(items: number): number {
  let levels = 1;
  while (levels < LEVELS_MAX && FANOUT ** (levels + 1) <= items) levels += 1;
  return levels;
}

export class MerkleTree {
  readonly levels: number;
  readonly #digest: Digest<'adversaries'>;
  /** The node hashes of each level, concatenated. A node's children are adjacent. */
  readonly #hashes: readonly DataView<ArrayBuffer>[];
  /** For each inner level, 1 for every node whose hash must be recomputed. */
  readonly #stale: readonly Uint8Array[];

  constructor(options: MerkleTreeOptions) {
    const { levels, digest } = options;
    if (!Number.isInteger(levels) || levels < 1 || levels > LEVELS_MAX)
      throw new RangeError(`levels must be an integer from 1 to ${LEVELS_MAX}, not ${levels}`);
    if (digest.sizeBytes < MERKLE_HASH_BYTES)
      throw new RangeError(
        `the digest must have at least ${MERKLE_HASH_BYTES} bytes, but ${digest.name} has ${digest.sizeBytes}`,
      );
    this.levels = levels;
    this.#digest = digest;
    this.#hashes = Array.from(
      { length: levels + 1 },
      (_, level) => new DataView(new ArrayBuffer(FANOUT ** level * MERKLE_HASH_BYTES)),
    );
    this.#stale = Array.from({ length: levels }, (_, level) => new Uint8Array(FANOUT ** level).fill(1));
  }

  get buckets(): number {
    return FANOUT ** this.levels;
  }

  /** Returns the bucket for an unsigned 32-bit key hash, taken from its highest bits. */
  bucketOf(keyHash: number): number {
    return (keyHash >>> 0) >>> (32 - 4 * this.levels);
  }

  /** Adds an item's 16-byte fingerprint. O(levels), or less if the ancestors are already stale. */
  add(bucket: number, fingerprint: Uint8Array): void {
    this.#change(bucket, fingerprint, 1);
  }

  /**
   * Removes a fingerprint that was added earlier. To update an item, remove its old fingerprint and add the new one.
   */
  remove(bucket: number, fingerprint: Uint8Array): void {
    this.#change(bucket, fingerprint, -1);
  }

  /** The hash of a node. O(16 · stale nodes below it). */
  hash(level: number, index: number): Uint8Array {
    return this.#fresh(level, index, 1).slice();
  }

  /** Copies the hashes of `count` nodes, starting at `first`, into `into` at `offset`. */
  writeHashes(level: number, first: number, count: number, into: Uint8Array, offset: number): void {
    into.set(this.#fresh(level, first, count), offset);
  }

  /** Whether the hash of a node is the sixteen bytes at `offset` of `bytes`. */
  hasHash(level: number, index: number, bytes: DataView, offset: number): boolean {
    this.#refresh(level, index);
    const hashes = this.#hashes[level]!;
    const at = index * MERKLE_HASH_BYTES;
    for (let i = 0; i < MERKLE_HASH_BYTES; i += 4)
      if (hashes.getInt32(at + i, true) !== bytes.getInt32(offset + i, true)) return false;
    return true;
  }

  /** Brings the nodes' hashes up to date and returns a view of them, not a copy. */
  #fresh(level: number, first: number, count: number): Uint8Array {
    for (let i = first; i < first + count; i++) this.#refresh(level, i);
    return this.#stored(level, first, count);
  }

  #stored(level: number, first: number, count: number): Uint8Array {
    return new Uint8Array(this.#hashes[level]!.buffer, first * MERKLE_HASH_BYTES, count * MERKLE_HASH_BYTES);
  }

  #change(bucket: number, fingerprint: Uint8Array, sign: 1 | -1): void {
    if (!(Number.isInteger(bucket) && bucket >= 0 && bucket < this.buckets))
      throw new RangeError(`bucket must be from 0 to ${this.buckets - 1}, not ${bucket}`);
    if (fingerprint.length !== MERKLE_HASH_BYTES)
      throw new RangeError(`a fingerprint must have ${MERKLE_HASH_BYTES} bytes, not ${fingerprint.length}`);
    const sums = this.#hashes[this.levels]!;
    let carry = 0;
    for (let i = 0; i < MERKLE_HASH_BYTES; i += 4) {
      const at = bucket * MERKLE_HASH_BYTES + i;
      const sum = sums.getUint32(at, true) + sign * (wordAt(fingerprint, i) >>> 0) + carry;
      sums.setInt32(at, sum | 0, true);
      carry = Math.floor(sum / 0x1_0000_0000);
    }
    // The ancestors of a stale node are already stale, so stop at the first one.
    for (let level = this.levels - 1, at = bucket >>> 4; level >= 0; level--, at >>>= 4) {
      if (this.#stale[level]![at] === 1) return;
      this.#stale[level]![at] = 1;
    }
  }

  #refresh(level: number, index: number): void {
    if (level === this.levels || this.#stale[level]![index] === 0) return;
    const digest = this.#digest.of(this.#fresh(level + 1, index * FANOUT, FANOUT));
    this.#stored(level, index, 1).set(digest.subarray(0, MERKLE_HASH_BYTES));
    this.#stale[level]![index] = 0;
  }
}

/** Reads a little-endian 32-bit word. */
function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
