/** The keys of one store, by their bucket of the tree. */
import { type Entry, OpenEntry, type Packed, PackedEntry } from './entry.ts';
import type { KindName } from './kinds.ts';

export class Namespace<K extends KindName = KindName> {
  readonly name: string;
  readonly kind: K;
  /** Those that were used lately, are large, or have several values. */
  readonly open: Map<string, OpenEntry<K>> = new Map();
  /** Keys that hold something. */
  held = 0;
  /** Those, and the ones of which only what was removed is left. */
  size = 0;
  /** One map for each bucket: a single one could not have more than 2^24 keys. */
  readonly #buckets: Map<number, Map<string, OpenEntry<K> | Packed>> = new Map();

  constructor(name: string, kind: K) {
    this.name = name;
    this.kind = kind;
  }

  /** The keys that hold something, in no order that means anything. */
  get keys(): string[] {
    const keys: string[] = [];
    for (const { key, isHeld } of this) if (isHeld) keys.push(key);
    return keys;
  }

  *[Symbol.iterator](): Generator<Entry<K>> {
    for (const bucket of this.#buckets.keys()) yield* this.in(bucket);
  }

  *in(bucket: number): Generator<Entry<K>> {
    for (const [key, kept] of this.#buckets.get(bucket) ?? []) yield this.#entryOf(key, kept);
  }

  find(bucket: number, key: string): Entry<K> | undefined {
    const kept = this.#buckets.get(bucket)?.get(key);
    return kept === undefined ? undefined : this.#entryOf(key, kept);
  }

  /** Of a key that is not open. Undefined when there has never been one. */
  unpack(bucket: number, key: string): OpenEntry<K> | undefined {
    const found = this.find(bucket, key);
    return found instanceof PackedEntry ? this.#keep(found.opened(bucket)) : undefined;
  }

  /** Of a key that there has never been. */
  add(bucket: number, key: string): OpenEntry<K> {
    if (!this.#buckets.has(bucket)) this.#buckets.set(bucket, new Map());
    this.size += 1;
    return this.#keep(new OpenEntry(this.name, this.kind, key, bucket));
  }

  pack({ bucket, key }: OpenEntry<K>, packed: Packed): void {
    this.open.delete(key);
    this.#buckets.get(bucket)!.set(key, packed);
  }

  drop({ bucket, key }: OpenEntry<K>): void {
    const others = this.#buckets.get(bucket)!;
    this.open.delete(key);
    others.delete(key);
    if (others.size === 0) this.#buckets.delete(bucket);
    this.size -= 1;
  }

  #keep(entry: OpenEntry<K>): OpenEntry<K> {
    this.open.set(entry.key, entry);
    this.#buckets.get(entry.bucket)!.set(entry.key, entry);
    return entry;
  }

  #entryOf(key: string, kept: OpenEntry<K> | Packed): Entry<K> {
    return typeof kept === 'string' ? new PackedEntry(this.name, this.kind, key, kept) : kept;
  }
}
