import { assert } from '../base/index.ts';

/**
 * A map with ordered keys, in which a versioned store keeps its cells. `SortedArrayMap` is adequate for a few thousand
 * keys; supply a tree for more.
 */
export interface OrderedMap<K, T> {
  readonly size: number;
  get(key: K): T | undefined;
  set(key: K, value: T): void;
  delete(key: K): void;
  /**
   * Visits the values in [low, high) in key order until `visit` returns false. An undefined `high` means no upper
   * bound. `visit` must not change the map.
   */
  scan(low: K, high: K | undefined, visit: (value: T) => boolean): void;
  /** Returns a snapshot of the values in key order, unaffected by later changes. It should be cheap to create. */
  frozen(): Iterable<T>;
}

/** A sorted array: O(log n) to find, O(n) to insert or delete. Keys must be all strings or all numbers. */
export class SortedArrayMap<K extends string | number, T> implements OrderedMap<K, T> {
  readonly #keys: K[] = [];
  readonly #values: T[] = [];

  get size(): number {
    return this.#keys.length;
  }

  get(key: K): T | undefined {
    const at = this.#lowerBound(key);
    return this.#keys[at] === key ? this.#values[at] : undefined;
  }

  set(key: K, value: T): void {
    const at = this.#lowerBound(key);
    if (this.#keys[at] === key) this.#values[at] = value;
    else {
      // NaN and mixed types have no consistent order, and would break the binary search for other keys.
      assert(!Number.isNaN(key), 'a key must not be NaN');
      assert(
        typeof key === typeof (this.#keys[0] ?? key),
        `all keys must be of one type, but this key is a ${typeof key} and the others are not`,
      );
      this.#keys.splice(at, 0, key);
      this.#values.splice(at, 0, value);
    }
  }

  delete(key: K): void {
    const at = this.#lowerBound(key);
    if (this.#keys[at] !== key) return;
    this.#keys.splice(at, 1);
    this.#values.splice(at, 1);
  }

  scan(low: K, high: K | undefined, visit: (value: T) => boolean): void {
    for (let at = this.#lowerBound(low); at < this.#keys.length; at++) {
      if (high !== undefined && this.#keys[at]! >= high) return;
      if (!visit(this.#values[at]!)) return;
    }
  }

  frozen(): Iterable<T> {
    return this.#values.slice();
  }

  #lowerBound(key: K): number {
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
