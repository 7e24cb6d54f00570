import { assert } from '../base/index.ts';

/**
 * A sorted array of (key, value) pairs in which both numbers ascend. With one pair per few kilobytes of a segment, a
 * lookup scans only a short range. Each pair takes 16 bytes. Appending is amortised O(1), and searching is O(log n).
 */
export class SparseIndex {
  #pairs: Float64Array = new Float64Array(16);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  keyAt(at: number): number {
    return this.#pairs[at * 2]!;
  }

  valueAt(at: number): number {
    return this.#pairs[at * 2 + 1]!;
  }

  /** Appends a pair. Neither number may be below that of the last pair. */
  append(key: number, value: number): void {
    const last = this.#size - 1;
    assert(
      last < 0 || (key >= this.keyAt(last) && value >= this.valueAt(last)),
      'the keys and values of an index must ascend',
    );
    if (this.#size * 2 === this.#pairs.length) {
      const grown = new Float64Array(this.#pairs.length * 2);
      grown.set(this.#pairs);
      this.#pairs = grown;
    }
    this.#pairs[this.#size * 2] = key;
    this.#pairs[this.#size * 2 + 1] = value;
    this.#size += 1;
  }

  /** Returns the number of pairs whose key is below `key`. */
  countBelow(key: number): number {
    let low = 0;
    let high = this.#size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.keyAt(middle) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Keeps the first `size` pairs. */
  truncate(size: number): void {
    assert(size >= 0 && size <= this.#size, 'an index cannot be truncated beyond its size');
    this.#size = size;
  }
}
