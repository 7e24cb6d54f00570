/** The nodes of a `KeyTree`. */

/** A node with more keys than this is split. */
export const NODE_KEYS_MAX = 64;

/**
 * A leaf has one value per key and no children. A branch has one more child than keys: `keys[i]` is the inclusive upper
 * bound of `children[i]`, and the last child holds all greater keys.
 */
export class KeyNode<T> {
  /**
   * The number of times the tree had been frozen when this node was created. A node from an earlier round is shared
   * with a frozen view, and must be copied before it is changed.
   */
  readonly round: number;
  readonly keys: string[];
  readonly values: T[];
  readonly children: KeyNode<T>[];
  /** In a branch, the number of live keys below each child. In a leaf, 1 or 0 for whether each key is live. */
  readonly counts: number[];
  /** The length of the prefix common to all keys that can belong in this node. */
  #shared = 0;
  /**
   * For each key, the four bytes after the common prefix as an order-preserving integer. Comparing these avoids most
   * cache misses from reading the key strings.
   */
  #hints: number[];

  constructor(round: number, keys: string[], values: T[], children: KeyNode<T>[], counts: number[], like?: KeyNode<T>) {
    this.round = round;
    this.keys = keys;
    this.values = values;
    this.children = children;
    this.counts = counts;
    this.#shared = like === undefined ? 0 : like.#shared;
    this.#hints = like === undefined ? keys.map((key) => hintOf(key, 0)) : like.#hints.slice();
  }

  /** Returns a copy that belongs to `round`, and may therefore be changed until the next freeze. */
  copy(round: number): KeyNode<T> {
    const { keys, values, children, counts } = this;
    return new KeyNode(round, keys.slice(), values.slice(), children.slice(), counts.slice(), this);
  }

  /** The index of the first key that is not less than `key`, or the number of keys if there is none. */
  placeOf(key: string): number {
    const hints = this.#hints;
    const hint = hintOf(key, this.#shared);
    let low = 0;
    let high = hints.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = hints[middle]!;
      if (other < hint || (other === hint && this.keys[middle]! < key)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insertKey(at: number, key: string): void {
    insert(this.keys, at, key);
    insert(this.#hints, at, hintOf(key, this.#shared));
  }

  removeKey(at: number): void {
    this.keys.splice(at, 1);
    this.#hints.splice(at, 1);
  }

  /** Keeps the keys up to and including the one at `middle`, and moves the rest to a new node. */
  split(middle: number, round: number): { readonly limit: string; readonly right: KeyNode<T> } {
    const { keys, values, children, counts } = this;
    const from = middle + 1;
    const limit = keys[middle]!;
    const right = new KeyNode(
      round,
      keys.splice(from),
      values.splice(from),
      children.splice(from),
      counts.splice(from),
    );
    // In a branch, the separator key moves up to the parent.
    keys.length = children.length === 0 ? from : middle;
    this.#hints.length = keys.length;
    return { limit, right };
  }

  /** Merges `right` into this node. `limit` is the separator key between them. */
  append(limit: string, right: KeyNode<T>): void {
    if (this.children.length > 0) this.keys.push(limit);
    this.keys.push(...right.keys);
    this.values.push(...right.values);
    this.children.push(...right.children);
    this.counts.push(...right.counts);
    this.#hint();
  }

  /** Records that this node's keys are greater than `low` and at most `high`. `undefined` means unbounded. */
  confine(low: string | undefined, high: string | undefined): void {
    const shared = low === undefined || high === undefined ? 0 : sharedLength(low, high);
    if (shared === this.#shared) return;
    this.#shared = shared;
    this.#hint();
  }

  #hint(): void {
    this.#hints = this.keys.map((key) => hintOf(key, this.#shared));
  }
}

/** Like `splice`, without allocating a result array. */
export function insert<T>(items: T[], at: number, item: T): void {
  items.push(item);
  for (let i = items.length - 1; i > at; i--) items[i] = items[i - 1]!;
  items[at] = item;
}

/** Packs four bytes of a binary string into a signed 32-bit integer. Flipping the sign bit preserves their order. */
function hintOf(key: string, from: number): number {
  const left = key.length - from;
  if (left >= 4) {
    const high = (key.charCodeAt(from) << 24) | (key.charCodeAt(from + 1) << 16);
    return (high | (key.charCodeAt(from + 2) << 8) | key.charCodeAt(from + 3)) ^ HIGHEST_BIT;
  }
  let hint = 0;
  for (let i = 0; i < left; i++) hint |= key.charCodeAt(from + i) << (24 - 8 * i);
  return hint ^ HIGHEST_BIT;
}

const HIGHEST_BIT = 1 << 31;

function sharedLength(a: string, b: string): number {
  const end = Math.min(a.length, b.length);
  let length = 0;
  while (length < end && a.charCodeAt(length) === b.charCodeAt(length)) length += 1;
  return length;
}
