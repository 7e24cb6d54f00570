import type { OrderedMap } from '@quorate/patterns/transactions';
import { insert, KeyNode, NODE_KEYS_MAX } from './key-node.ts';

/** A node with fewer keys tries to merge with a neighbour. */
const SPARSE_KEYS_MAX: number = NODE_KEYS_MAX / 4;
/** A merged node with more keys would soon be split again. */
const MERGED_KEYS_MAX: number = (NODE_KEYS_MAX * 3) / 4;

/**
 * A copy-on-write B+ tree that also counts the live keys in a range. Keys are binary strings.
 *
 * Freezing is O(1), because nodes are shared until they are written. The last search path is cached, because a key is
 * typically looked up, set and counted in a row.
 */
export class KeyTree<T> implements OrderedMap<string, T> {
  #root: KeyNode<T> = new KeyNode<T>(0, [], [], [], []);
  /** The number of branch levels above the leaves. */
  #height = 0;
  #size = 0;
  /** Incremented by each freeze. */
  #round = 0;
  /** The cached path to the key `#sought`: the nodes from the root to a leaf, and the index in each. */
  readonly #path: KeyNode<T>[] = [];
  readonly #places: number[] = [];
  #sought: string | undefined;

  get size(): number {
    return this.#size;
  }

  get(key: string): T | undefined {
    const at = this.#seek(key);
    const leaf = this.#path[this.#height]!;
    return leaf.keys[at] === key ? leaf.values[at] : undefined;
  }

  /** Sets a value. A new key is not counted as live until `recount` is called. */
  set(key: string, value: T): void {
    const at = this.#seek(key);
    const leaf = this.#writable();
    if (leaf.keys[at] === key) {
      leaf.values[at] = value;
      return;
    }
    leaf.insertKey(at, key);
    insert(leaf.values, at, value);
    insert(leaf.counts, at, 0);
    this.#size += 1;
    for (let level = this.#height; level >= 0 && this.#path[level]!.keys.length > NODE_KEYS_MAX; level--) {
      this.#split(level);
    }
  }

  delete(key: string): void {
    const at = this.#seek(key);
    if (this.#path[this.#height]!.keys[at] !== key) return;
    const leaf = this.#writable();
    if (leaf.counts[at] !== 0) this.recount(key, -1);
    leaf.removeKey(at);
    leaf.values.splice(at, 1);
    leaf.counts.splice(at, 1);
    this.#size -= 1;
    for (let level = this.#height; level > 0 && this.#path[level]!.keys.length < SPARSE_KEYS_MAX; level--) {
      this.#merge(level);
    }
    while (this.#root.children.length === 1) {
      this.#root = this.#root.children[0]!;
      this.#height -= 1;
    }
    this.#sought = undefined;
  }

  /** Marks an existing key as live (1) or no longer live (−1). */
  recount(key: string, by: 1 | -1): void {
    this.#seek(key);
    for (let level = 0; level <= this.#height; level++) this.#path[level]!.counts[this.#places[level]!]! += by;
  }

  /** Counts the live keys from `low` up to but excluding `high` (`undefined` for no bound), in O(log n). */
  count(low: string, high: string | undefined): number {
    if (high !== undefined && high <= low) return 0;
    return (high === undefined ? sum(this.#root.counts) : this.#countBefore(high)) - this.#countBefore(low);
  }

  /** Returns the first live key that is not less than `low`, in O(log n). */
  firstLive(low: string): string | undefined {
    let skipped = this.#countBefore(low);
    for (let node = this.#root; ;) {
      const { counts, children } = node;
      let at = 0;
      while (at < counts.length && skipped >= counts[at]!) skipped -= counts[at++]!;
      if (at === counts.length) return undefined;
      if (children.length === 0) return node.keys[at];
      node = children[at]!;
    }
  }

  scan(low: string, high: string | undefined, visit: (value: T) => boolean): void {
    scan(this.#root, low, high, visit);
  }

  frozen(): Iterable<T> {
    const root = this.#root;
    this.#round += 1;
    return { [Symbol.iterator]: () => valuesOf(root) };
  }

  /** Caches the path to `key`, and returns its index in the leaf. */
  #seek(key: string): number {
    const [path, places, height] = [this.#path, this.#places, this.#height];
    if (this.#sought === key) return places[height]!;
    let node = this.#root;
    for (let level = 0; level < height; level++) {
      const place = node.placeOf(key);
      path[level] = node;
      places[level] = place;
      node = node.children[place]!;
    }
    const place = node.placeOf(key);
    path[height] = node;
    places[height] = place;
    this.#sought = key;
    return place;
  }

  #countBefore(key: string): number {
    this.#seek(key);
    let count = 0;
    for (let level = 0; level <= this.#height; level++) count += sum(this.#path[level]!.counts, this.#places[level]!);
    return count;
  }

  /** Copies the shared nodes on the cached path, and returns its leaf. */
  #writable(): KeyNode<T> {
    const path = this.#path;
    for (let level = 0; level <= this.#height; level++) {
      const node = path[level]!;
      if (node.round === this.#round) continue;
      path[level] = node.copy(this.#round);
      if (level === 0) this.#root = path[level]!;
      else path[level - 1]!.children[this.#places[level - 1]!] = path[level]!;
    }
    return path[this.#height]!;
  }

  #split(level: number): void {
    this.#sought = undefined;
    if (level === 0) this.#grow();
    const up = level === 0 ? 0 : level - 1;
    const parent = this.#path[up]!;
    const at = this.#places[up]!;
    const node = parent.children[at]!;
    const { length } = node.keys;
    // Keys often arrive in order, especially from a snapshot. Splitting at the end then leaves the left node full.
    const isAtEnd = this.#places[up + 1]! >= length - 1;
    const [low, high] = this.#limits(up, at);
    const { limit, right } = node.split(isAtEnd ? length - 2 : length >>> 1, this.#round);
    parent.insertKey(at, limit);
    insert(parent.children, at + 1, right);
    insert(parent.counts, at + 1, sum(right.counts));
    parent.counts[at] = sum(node.counts);
    node.confine(low, limit);
    right.confine(limit, high);
  }

  /** Adds a new root above the current one. */
  #grow(): void {
    const root = new KeyNode<T>(this.#round, [], [], [this.#root], [sum(this.#root.counts)]);
    this.#root = root;
    this.#height += 1;
    this.#path.unshift(root);
    this.#places.unshift(0);
  }

  /** Merges the path's node at `level` with a neighbour, unless the result would be too full. */
  #merge(level: number): void {
    const parent = this.#path[level - 1]!;
    const at = Math.min(this.#places[level - 1]!, parent.children.length - 2);
    if (at < 0) return;
    const right = parent.children[at + 1]!;
    const isEmpty = parent.children[at]!.keys.length === 0 || right.keys.length === 0;
    if (!isEmpty && parent.children[at]!.keys.length + right.keys.length > MERGED_KEYS_MAX) return;
    const left = parent.children[at]!.copy(this.#round);
    left.append(parent.keys[at]!, right);
    parent.removeKey(at);
    parent.children.splice(at, 2, left);
    parent.counts.splice(at, 2, sum(left.counts));
    left.confine(...this.#limits(level - 1, at));
  }

  /** The exclusive lower and inclusive upper bound of child `at` of the path's node at `level`. */
  #limits(level: number, at: number): [string | undefined, string | undefined] {
    const node = this.#path[level]!;
    let [low, high] = [node.keys[at - 1], node.keys[at]];
    for (let above = level - 1; above >= 0; above--) {
      const place = this.#places[above]!;
      low ??= this.#path[above]!.keys[place - 1];
      high ??= this.#path[above]!.keys[place];
    }
    return [low, high];
  }
}

function sum(counts: readonly number[], to: number = counts.length): number {
  let total = 0;
  for (let i = 0; i < to; i++) total += counts[i]!;
  return total;
}

/** Returns false once `visit` does. Each bound is passed only to the child that contains it. */
function scan<T>(
  node: KeyNode<T>,
  low: string | undefined,
  high: string | undefined,
  visit: (value: T) => boolean,
): boolean {
  const { values, children } = node;
  const from = low === undefined ? 0 : node.placeOf(low);
  const to = high === undefined ? node.keys.length : node.placeOf(high);
  if (children.length === 0) {
    for (let at = from; at < to; at++) if (!visit(values[at]!)) return false;
    return true;
  }
  for (let at = from; at <= to; at++) {
    if (!scan(children[at]!, at === from ? low : undefined, at === to ? high : undefined, visit)) return false;
  }
  return true;
}

function* valuesOf<T>(root: KeyNode<T>): Generator<T, void> {
  const ahead = [root];
  for (let node = ahead.pop(); node !== undefined; node = ahead.pop()) {
    for (let at = node.children.length - 1; at >= 0; at--) ahead.push(node.children[at]!);
    yield* node.values;
  }
}
