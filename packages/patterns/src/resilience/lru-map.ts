/**
 * The `max` values that were used last, by key. O(1). As a list beside a map: a map alone would have to take a key out and in again to
 * know that it was used, which costs several times as much.
 */
interface Node<V, K> {
  readonly key: K;
  readonly value: V;
  /** Towards less recently used. */
  older: Node<V, K> | undefined;
  newer: Node<V, K> | undefined;
}

export class LruMap<V, K = string> {
  readonly #max: number;
  readonly #nodes = new Map<K, Node<V, K>>();
  #oldest: Node<V, K> | undefined;
  #newest: Node<V, K> | undefined;

  constructor(max: number) {
    this.#max = max;
  }

  get size(): number {
    return this.#nodes.size;
  }

  /** In no order of use. */
  keys(): IterableIterator<K> {
    return this.#nodes.keys();
  }

  /** Counts as a use. */
  get(key: K): V | undefined {
    const node = this.#nodes.get(key);
    if (node === undefined) return undefined;
    if (node !== this.#newest) {
      this.#unlink(node);
      this.#link(node);
    }
    return node.value;
  }

  /** Counts as no use. */
  peek(key: K): V | undefined {
    return this.#nodes.get(key)?.value;
  }

  /** Counts as a use. The one that was used the longest ago leaves when there are too many. */
  set(key: K, value: V): void {
    this.delete(key);
    const node: Node<V, K> = { key, value, older: undefined, newer: undefined };
    this.#nodes.set(key, node);
    this.#link(node);
    if (this.#nodes.size > this.#max) this.delete(this.#oldest!.key);
  }

  /** False when it was not there. */
  delete(key: K): boolean {
    const node = this.#nodes.get(key);
    if (node === undefined) return false;
    this.#nodes.delete(key);
    this.#unlink(node);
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
