/** The keys of one store, by their bucket of the tree. */
import { ByteWriter } from '@quorate/patterns/base';
import type { Page } from '@quorate/patterns/crdt';
import { hashKey } from '@quorate/patterns/partitioning';
import { DecodedEntry, type Entry, isHeldIn, type Packed, PackedEntry } from './entry.ts';
import type { KindName } from './kinds.ts';
import { PackedHashMap } from './packed-hash-map.ts';

const HASHES = 2 ** 32;
/** A shelf for each would cost more than a few keys do; one for all would hold up everybody when it grows. */
const BUCKETS_PER_SHELF = 16;

export class Namespace<K extends KindName = KindName> {
  readonly name: string;
  readonly kind: K;
  /** Those that are used often, are large, or have several values. */
  readonly open: Map<string, DecodedEntry<K>> = new Map();
  /** Keys that hold something. */
  held = 0;
  /** Those, and the ones of which only what was removed is left. */
  size = 0;
  readonly #seed: number;
  /** Hashes of one bucket. */
  readonly #width: number;
  /** The open ones again. */
  readonly #buckets: Map<number, Set<DecodedEntry<K>>> = new Map();
  /** All others. */
  readonly #shelves: Map<number, PackedHashMap> = new Map();

  constructor(name: string, kind: K, buckets: number) {
    this.name = name;
    this.kind = kind;
    this.#seed = hashKey(name);
    this.#width = HASHES / buckets;
  }

  /** The keys that hold something, in no order that means anything. */
  get keys(): string[] {
    return this.#used.flatMap((bucket) => this.#heldIn(bucket).map(({ key }) => key));
  }

  /** About `count` of them, in the order of their hashes, from that one on. `next` is 0 behind the last. */
  page(from: number, count: number): Page<string> {
    const keys: string[] = [];
    for (let bucket = this.#bucketOf(from); bucket * this.#width < HASHES; bucket++) {
      const found = this.#heldIn(bucket).filter(({ hash }) => hash >= from);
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
    for (const bucket of this.#used) yield* this.in(bucket);
  }

  mayHaveIn(bucket: number): boolean {
    return this.#buckets.has(bucket) || this.#shelves.has(shelfOf(bucket));
  }

  in(bucket: number): Entry<K>[] {
    const entries: Entry<K>[] = [...(this.#buckets.get(bucket) ?? [])];
    const shelved = this.#shelvedIn(bucket);
    if (shelved.length === 0) return entries;
    // They outlast the next change of the shelf.
    const copies = new ByteWriter(shelved.reduce((sum, { bytes }) => sum + bytes.length, 0));
    for (const { key, bytes } of shelved) {
      copies.raw(bytes);
      entries.push(new PackedEntry(this.name, this.kind, key, copies.take()));
    }
    return entries;
  }

  find(key: string): Entry<K> | undefined {
    const open = this.open.get(key);
    if (open !== undefined) return open;
    const packed = this.#packed(this.#hashOf(key), key);
    return packed && new PackedEntry(this.name, this.kind, key, packed.slice());
  }

  /** Of a key that is not open; it stays packed until it is told to `keepOpen`. Undefined when there has never been one. */
  unpack(key: string): DecodedEntry<K> | undefined {
    const hash = this.#hashOf(key);
    const packed = this.#packed(hash, key);
    return packed && this.#entryOf(hash, key).unpack(packed);
  }

  /** Of a key that there has never been. It must be packed or kept open. */
  add(key: string): DecodedEntry<K> {
    this.size += 1;
    return this.#entryOf(this.#hashOf(key), key);
  }

  keepOpen(entry: DecodedEntry<K>): void {
    const { bucket, hash, key } = entry;
    const number = shelfOf(bucket);
    const shelf = this.#shelves.get(number);
    shelf?.delete(hash, key);
    if (shelf?.size === 0) this.#shelves.delete(number);
    this.open.set(key, entry);
    this.#buckets.set(bucket, (this.#buckets.get(bucket) ?? new Set()).add(entry));
    entry.isOpen = true;
  }

  pack(entry: DecodedEntry<K>, packed: Packed): void {
    const number = shelfOf(entry.bucket);
    if (entry.isOpen) this.#close(entry);
    if (!this.#shelves.has(number)) this.#shelves.set(number, new PackedHashMap());
    this.#shelves.get(number)!.set(entry.hash, entry.key, packed);
  }

  /** One that is open. */
  drop(entry: DecodedEntry<K>): void {
    this.#close(entry);
    this.size -= 1;
  }

  #close(entry: DecodedEntry<K>): void {
    const others = this.#buckets.get(entry.bucket)!;
    this.open.delete(entry.key);
    others.delete(entry);
    if (others.size === 0) this.#buckets.delete(entry.bucket);
    entry.isOpen = false;
  }

  /** Buckets in which there may be something. */
  get #used(): number[] {
    const used = new Set(this.#buckets.keys());
    for (const shelf of this.#shelves.keys())
      for (let at = 0; at < BUCKETS_PER_SHELF; at++) used.add(shelf * BUCKETS_PER_SHELF + at);
    return [...used];
  }

  #heldIn(bucket: number): { readonly hash: number; readonly key: string }[] {
    const open = [...(this.#buckets.get(bucket) ?? [])].filter(({ isHeld }) => isHeld);
    return [...open, ...this.#shelvedIn(bucket).filter(({ bytes }) => isHeldIn(bytes))];
  }

  #shelvedIn(bucket: number): ReturnType<PackedHashMap['between']> {
    return this.#shelves.get(shelfOf(bucket))?.between(bucket * this.#width, (bucket + 1) * this.#width) ?? [];
  }

  #packed(hash: number, key: string): Packed | undefined {
    return this.#shelves.get(shelfOf(this.#bucketOf(hash)))?.get(hash, key);
  }

  #entryOf(hash: number, key: string): DecodedEntry<K> {
    return new DecodedEntry(this.name, this.kind, key, { hash, bucket: this.#bucketOf(hash) });
  }

  #hashOf(key: string): number {
    return hashKey(key, this.#seed) >>> 0;
  }

  /** As `MerkleTree.bucketOf`. */
  #bucketOf(hash: number): number {
    return Math.floor(hash / this.#width);
  }
}

const shelfOf = (bucket: number): number => Math.floor(bucket / BUCKETS_PER_SHELF);
