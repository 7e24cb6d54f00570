import type { MemoryAccount, MemoryBudget } from '../memory/memory-budget.ts';

/**
 * A node of the recency list. `LruMap` keeps the `max` most recently used entries, with O(1) operations. It uses a
 * linked list because deleting and reinserting `Map` keys is several times slower.
 */
interface Node<V, K> {
  readonly key: K;
  readonly value: V;
  readonly sizeBytes: number;
  /** The next less recently used entry. */
  older: Node<V, K> | undefined;
  newer: Node<V, K> | undefined;
}

/** A bounded map that evicts the least recently used entry. */
export class LruMap<V, K = string> {
  readonly #max: number;
  readonly #nodes = new Map<K, Node<V, K>>();
  readonly #account: MemoryAccount | undefined;
  readonly #entryMaxBytes: number;
  #oldest: Node<V, K> | undefined;
  #newest: Node<V, K> | undefined;

  /** @param budget Also evicts entries while the sizes that were passed to `set` exceed this map's share of it. */
  constructor(max: number, budget?: MemoryBudget) {
    this.#max = max;
    this.#account = budget?.open(this);
    this.#entryMaxBytes = (budget?.maxBytes ?? Number.POSITIVE_INFINITY) / 2;
  }

  /** The total of the sizes that were passed to `set`, or 0 without a budget. */
  get sizeBytes(): number {
    return this.#account?.sizeBytes ?? 0;
  }

  /** Evicts the least recently used entries until the rest have at most this size. */
  shrink(sizeBytes: number): void {
    while (this.sizeBytes > sizeBytes) this.delete(this.#oldest!.key);
  }

  get size(): number {
    return this.#nodes.size;
  }

  /** The keys, not ordered by recency. */
  keys(): IterableIterator<K> {
    return this.#nodes.keys();
  }

  /** Returns the value and marks it as most recently used. */
  get(key: K): V | undefined {
    const node = this.#nodes.get(key);
    if (node === undefined) return undefined;
    if (node !== this.#newest) {
      this.#unlink(node);
      this.#link(node);
    }
    return node.value;
  }

  /** Returns the value without changing its recency. */
  peek(key: K): V | undefined {
    return this.#nodes.get(key)?.value;
  }

  /** Stores the value as most recently used. Evicts the least recently used entry if the map is full. */
  set(key: K, value: V, sizeBytes: number = 0): void {
    this.delete(key);
    // One entry that cannot stay must not displace all others first.
    if (sizeBytes > this.#entryMaxBytes) return;
    const node: Node<V, K> = { key, value, sizeBytes, older: undefined, newer: undefined };
    this.#nodes.set(key, node);
    this.#link(node);
    if (this.#nodes.size > this.#max) this.delete(this.#oldest!.key);
    this.#account?.add(sizeBytes);
  }

  /** Returns false if the key was absent. */
  delete(key: K): boolean {
    const node = this.#nodes.get(key);
    if (node === undefined) return false;
    this.#nodes.delete(key);
    this.#unlink(node);
    this.#account?.add(-node.sizeBytes);
    return true;
  }

  #link(node: Node<V, K>): void {
    node.older = this.#newest;
    node.newer = undefined;
    if (this.#newest === undefined) this.#oldest = node;
    else this.#newest.newer = node;
    this.#newest = node;
  }

  #unlink(node: Node<V, K>): void {
    if (node.older === undefined) this.#oldest = node.newer;
    else node.older.newer = node.newer;
    if (node.newer === undefined) this.#newest = node.older;
    else node.newer.older = node.older;
  }
}
