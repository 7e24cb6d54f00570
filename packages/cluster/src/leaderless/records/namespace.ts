/** The keys of one store, grouped by their bucket in the Merkle tree. Each key is either cached or packed. */
import { ByteWriter } from '@quorate/patterns/base';
import type { Page } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { DecodedEntry, type Entry, flagsOf, hasValue, isOnlyCell, type Packed, PackedEntry } from './entry.ts';
import type { KindName } from './kinds.ts';
import type { PackedBlock } from './packed-block.ts';
import { PackedHashMap, type PackedRecord } from './packed-hash-map.ts';

const HASHES = 2 ** 32;
/** One map per bucket would waste memory on small stores, and a single map would block the event loop as it grows. */
const BUCKETS_PER_SHARD = 16;
/** A block with at least this many keys is a good enough sample to size its whole shard. */
const SAMPLE_KEYS_MIN = 32;

export class Namespace<K extends KindName = KindName> {
  readonly name: string;
  readonly kind: K;
  /** The decoded keys: those that are used often, are large, or have siblings. */
  readonly cached: Map<string, DecodedEntry<K>> = new Map();
  /** The number of keys that have a value. */
  held = 0;
  /** The number of keys, including those that only record a removal. */
  size = 0;
  readonly #seed: number;
  /** The number of hashes per bucket. */
  readonly #width: number;
  readonly #cachedByBucket: Map<number, Set<DecodedEntry<K>>> = new Map();
  /** The packed keys. */
  readonly #shards: Map<number, PackedHashMap> = new Map();
  /** The number of packed keys in each bucket. Allocated with the first packed key. */
  #packedCounts: Uint32Array | undefined;

  constructor(name: string, kind: K, buckets: number) {
    this.name = name;
    this.kind = kind;
    this.#seed = hashKey(name);
    this.#width = HASHES / buckets;
  }

  /** The keys that have a value, in no particular order. */
  get keys(): string[] {
    return [...this.keysByBucket()].flat();
  }

  /**
   * Yields the keys that have a value, one bucket at a time. The namespace may change between buckets. With
   * `exceptOnlyCell`, omits keys that consist of a single cell with that one-character name.
   */
  *keysByBucket(exceptOnlyCell: string = ''): Generator<string[]> {
    const accepts = (flags: number): boolean => hasValue(flags) && !isOnlyCell(flags, exceptOnlyCell);
    for (const bucket of this.#usedBuckets) yield this.#select(bucket, accepts).map(({ key }) => key);
  }

  /** Like {@link keysByBucket}, including the keys that only record a removal. */
  *allKeysByBucket(): Generator<string[]> {
    for (const bucket of this.#usedBuckets) yield this.#select(bucket, () => true).map(({ key }) => key);
  }

  /** Returns about `count` keys that have a value, in hash order from `from`. `next` is 0 after the last page. */
  page(from: number, count: number): Page<string> {
    const keys: string[] = [];
    for (let bucket = this.bucketOf(from); bucket * this.#width < HASHES; bucket++) {
      const found = this.#select(bucket, hasValue).filter(({ hash }) => hash >= from);
      let last = -1;
      for (const { hash, key } of found.sort((a, b) => a.hash - b.hash)) {
        if (keys.length >= count && hash !== last) return { keys, next: hash };
        keys.push(key);
        last = hash;
      }
    }
    return { keys, next: 0 };
  }

  *[Symbol.iterator](): Generator<Entry<K>> {
    for (const bucket of this.#usedBuckets) yield* this.in(bucket);
  }

  mayHaveIn(bucket: number): boolean {
    return this.#cachedByBucket.has(bucket) || this.#shards.has(shardOf(bucket));
  }

  /** Returns the entries of a bucket. Packed ones are copied, so they stay valid when the namespace changes. */
  in(bucket: number): Entry<K>[] {
    const entries: Entry<K>[] = this.cachedIn(bucket);
    const packed = this.#packedIn(bucket);
    if (packed.length === 0) return entries;
    const copies = new ByteWriter(packed.reduce((sum, { bytes }) => sum + bytes.length, 0));
    for (const { key, bytes } of packed) {
      copies.raw(bytes);
      entries.push(new PackedEntry(this.name, this.kind, key, copies.take()));
    }
    return entries;
  }

  cachedIn(bucket: number): DecodedEntry<K>[] {
    return [...(this.#cachedByBucket.get(bucket) ?? [])];
  }

  /** Returns a copy of the packed keys of a bucket, or undefined if there are none. */
  blockOf(bucket: number): PackedBlock | undefined {
    if ((this.#packedCounts?.[bucket] ?? 0) === 0) return undefined;
    const copy = this.#shards.get(shardOf(bucket))!.copyBetween(bucket * this.#width, (bucket + 1) * this.#width);
    return { namespace: this.name, kind: this.kind, ...copy };
  }

  countIn(bucket: number): number {
    return (this.#packedCounts?.[bucket] ?? 0) + (this.#cachedByBucket.get(bucket)?.size ?? 0);
  }

  find(key: string): Entry<K> | undefined {
    const cached = this.cached.get(key);
    if (cached !== undefined) return cached;
    const packed = this.packed(this.hashOf(key), key);
    return packed && new PackedEntry(this.name, this.kind, key, packed.slice());
  }

  /** Returns a view of a packed key, valid until the namespace changes. */
  packed(hash: number, key: string): Packed | undefined {
    return this.#shards.get(shardOf(this.bucketOf(hash)))?.get(hash, key);
  }

  /** Returns a decoded copy of a packed key. The key stays packed until the copy is passed to {@link cache}. */
  unpack(key: string): DecodedEntry<K> | undefined {
    const hash = this.hashOf(key);
    const packed = this.packed(hash, key);
    return packed && this.#newEntry(hash, key).unpack(packed);
  }

  /** Returns a decoded entry for a packed state that is not stored yet. */
  decode(key: string, packed: Packed): DecodedEntry<K> {
    return this.#newEntry(this.hashOf(key), key).unpack(packed);
  }

  /** Creates an entry for a new key. The caller must pass it to {@link cache} or {@link pack}. */
  add(key: string): DecodedEntry<K> {
    this.size += 1;
    return this.#newEntry(this.hashOf(key), key);
  }

  cache(entry: DecodedEntry<K>): void {
    const { bucket, hash, key } = entry;
    const shard = this.#shards.get(shardOf(bucket));
    if (shard?.delete(hash, key) === true) this.#countPacked(bucket, -1);
    if (shard?.size === 0) this.#shards.delete(shardOf(bucket));
    this.cached.set(key, entry);
    this.#cachedByBucket.set(bucket, (this.#cachedByBucket.get(bucket) ?? new Set()).add(entry));
    entry.isCached = true;
  }

  /** Stores an entry as `record`, an encoded record of a `PackedHashMap`, and removes it from the cache. */
  pack(entry: DecodedEntry<K>, record: Uint8Array): void {
    if (entry.isCached) this.#uncache(entry);
    if (this.#shard(entry.bucket).setRecord(entry.hash, entry.key, record)) this.#countPacked(entry.bucket, 1);
  }

  /** Stores one record of `block` under a key that is not cached. The caller updates `size` and `held`. */
  putRecord(hash: number, key: string, record: Uint8Array, block: PackedBlock): void {
    const bucket = this.bucketOf(hash);
    const shard = this.#shard(bucket);
    // A block is one bucket, and hashing spreads the keys evenly, so the other buckets of the shard will be similar.
    if (shard.size === 0 && block.count >= SAMPLE_KEYS_MIN) shard.reserve(block.records.length * BUCKETS_PER_SHARD);
    if (shard.setRecord(hash, key, record)) this.#countPacked(bucket, 1);
  }

  /** Removes a cached key. */
  drop(entry: DecodedEntry<K>): void {
    this.#uncache(entry);
    this.size -= 1;
  }

  hashOf(key: string): number {
    return hashKey(key, this.#seed) >>> 0;
  }

  /** Agrees with `MerkleTree.bucketOf`. */
  bucketOf(hash: number): number {
    return Math.floor(hash / this.#width);
  }

  #shard(bucket: number): PackedHashMap {
    let shard = this.#shards.get(shardOf(bucket));
    if (shard === undefined) {
      shard = new PackedHashMap();
      this.#shards.set(shardOf(bucket), shard);
    }
    return shard;
  }

  #countPacked(bucket: number, change: 1 | -1): void {
    this.#packedCounts ??= new Uint32Array(HASHES / this.#width);
    this.#packedCounts[bucket]! += change;
  }

  #uncache(entry: DecodedEntry<K>): void {
    const others = this.#cachedByBucket.get(entry.bucket)!;
    this.cached.delete(entry.key);
    others.delete(entry);
    if (others.size === 0) this.#cachedByBucket.delete(entry.bucket);
    entry.isCached = false;
  }

  /** The buckets that may contain keys. */
  get #usedBuckets(): number[] {
    const used = new Set(this.#cachedByBucket.keys());
    for (const shard of this.#shards.keys())
      for (let at = 0; at < BUCKETS_PER_SHARD; at++) used.add(shard * BUCKETS_PER_SHARD + at);
    return [...used];
  }

  /** Returns the keys of a bucket whose flags are accepted. See {@link Packed}. */
  #select(bucket: number, accepts: (flags: number) => boolean): { readonly hash: number; readonly key: string }[] {
    return [...this.cachedIn(bucket).filter((entry) => accepts(flagsOf(entry))), ...this.#packedIn(bucket, accepts)];
  }

  #packedIn(bucket: number, accepts?: (flags: number) => boolean): PackedRecord[] {
    return this.#shards.get(shardOf(bucket))?.between(bucket * this.#width, (bucket + 1) * this.#width, accepts) ?? [];
  }

  #newEntry(hash: number, key: string): DecodedEntry<K> {
    return new DecodedEntry(this.name, this.kind, key, hash, this.bucketOf(hash));
  }
}

const shardOf = (bucket: number): number => Math.floor(bucket / BUCKETS_PER_SHARD);
