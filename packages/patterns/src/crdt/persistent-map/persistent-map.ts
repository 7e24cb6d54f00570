/**
 * An immutable map with string or integer keys. Setting a key copies one path, in O(log₃₂ n), and shares the rest with
 * the previous map. This lets immutable CRDTs handle about a million updates per second. Merging skips shared nodes.
 *
 * Bagwell, "Ideal Hash Trees", 2001 (hash array mapped trie). Keys with the same hash share a bucket that is searched
 * linearly. The hash is not keyed, so an attacker can force collisions. Limit the number of keys from untrusted
 * clients.
 *
 * Iteration is by hash and then by key, so equal maps iterate in the same order.
 */
import { BITS, bitOf, build, compareLeaves, entriesOf, equalNodes, hashOf, type Key, type Leaf, leafOf, type Maybe, remove, sizeOf, slotAt, walk } from './hash-trie.ts'; // biome-ignore format: one import
import { type MergeRule, mergeNodes } from './hash-trie-merge.ts';
import { type Page, pageOf } from './hash-trie-page.ts';

export type { MergeRule } from './hash-trie-merge.ts';
export type { Page } from './hash-trie-page.ts';

const REPLACING: MergeRule<never> = { both: (_mine, theirs) => theirs, theirs: (theirs) => theirs };

export class PersistentMap<V, K extends Key = string> {
  // Use `this`: the compiler replaces the class name with an alias that is not yet assigned at this point.
  static readonly #EMPTY: PersistentMap<never, never> = new this<never, never>(undefined);

  readonly #root: Maybe<V>;

  private constructor(root: Maybe<V>) {
    this.#root = root;
  }

  static empty<V, K extends Key = string>(): PersistentMap<V, K> {
    return PersistentMap.#EMPTY;
  }

  /** Creates a map with a single entry. */
  static ofOne<V>(key: string, value: V): PersistentMap<V>;
  static ofOne<V>(key: number, value: V): PersistentMap<V, number>;
  static ofOne<V>(key: Key, value: V): PersistentMap<V, Key> {
    return new PersistentMap<V, Key>(leafOf(key, value));
  }

  /** Builds a map from entries in bulk. See {@link PersistentMapBuilder}. */
  static of<V>(entries: Iterable<readonly [key: string, value: V]>): PersistentMap<V> {
    const builder = new PersistentMapBuilder<V>();
    for (const [key, value] of entries) builder.add(key, value);
    return builder.build();
  }

  /** Builds a map from sorted leaves. Used by {@link PersistentMapBuilder}. */
  static ofLeaves<V, K extends Key>(leaves: readonly Leaf<V>[]): PersistentMap<V, K> {
    if (leaves.length === 0) return PersistentMap.empty();
    return new PersistentMap<V, K>(build(leaves, 0, leaves.length, 0));
  }

  get size(): number {
    return sizeOf(this.#root);
  }

  get(key: K): V | undefined {
    let node = this.#root;
    const hash = hashOf(key);
    for (let shift = 0; node !== undefined; shift += BITS) {
      if (node.kind === undefined) return node.key === key ? node.value : undefined;
      if (node.kind === 'bucket')
        return node.hash === hash ? node.leaves.find((leaf) => leaf.key === key)?.value : undefined;
      node = slotAt(node, bitOf(hash, shift));
    }
    return undefined;
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  /**
   * Returns a map with the key set, or this map if it already has that value (`===`). `value` must not be undefined.
   */
  set(key: K, value: V): PersistentMap<V, K> {
    return this.#with(mergeNodes(this.#root, leafOf(key, value), 0, REPLACING));
  }

  /** Returns a map without the key, or this map if the key is absent. */
  delete(key: K): PersistentMap<V, K> {
    return this.#with(remove(this.#root, 0, hashOf(key), key));
  }

  /**
   * Merges two maps using `rule`. Returns this map if nothing changes. O(unshared nodes), or O(other.size · log n) if
   * the rule has no `mine`.
   */
  merge(other: PersistentMap<V, K>, rule: MergeRule<V>): PersistentMap<V, K> {
    const root = mergeNodes(this.#root, other.#root, 0, rule);
    return root === other.#root && root !== this.#root ? other : this.#with(root);
  }

  forEach(visit: (value: V, key: K) => void): void {
    if (this.#root !== undefined) walk(this.#root, visit as (value: V, key: Key) => void);
  }

  *entries(): IterableIterator<[key: K, value: V]> {
    if (this.#root !== undefined) yield* entriesOf(this.#root) as IterableIterator<[K, V]>;
  }

  keys(): K[] {
    const keys: K[] = [];
    this.forEach((_value, key) => {
      keys.push(key);
    });
    return keys;
  }

  /**
   * Returns about `count` keys, starting at a cursor. Pass 0 for the first page, and then the previous page's `next`.
   *
   * The map may change between calls. A key that is present throughout appears on one page. O(count + log n).
   */
  page(place: number, count: number): Page<K> {
    return pageOf(this.#root, place, count);
  }

  /**
   * Returns whether both maps have the same keys, with values that are equal according to `same`. Skips shared nodes.
   */
  equals(other: PersistentMap<V, K>, same: (a: V, b: V) => boolean): boolean {
    return equalNodes(this.#root, other.#root, same);
  }

  #with(root: Maybe<V>): PersistentMap<V, K> {
    if (root === this.#root) return this;
    return root === undefined ? PersistentMap.empty() : new PersistentMap<V, K>(root);
  }
}

/**
 * Builds a map in bulk, several times faster than repeated `set` calls. O(n) if the keys are added in iteration order,
 * and O(n log n) otherwise.
 */
export class PersistentMapBuilder<V, K extends Key = string> {
  readonly #leaves: Leaf<V>[] = [];

  add(key: K, value: V): void {
    this.#leaves.push(leafOf(key, value));
  }

  /** Builds the map. Throws if a key was added twice. */
  build(): PersistentMap<V, K> {
    return PersistentMap.ofLeaves(this.#leaves.sort(compareLeaves));
  }
}
