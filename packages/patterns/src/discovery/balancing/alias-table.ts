/**
 * Weighted random sampling in O(1) by the alias method. The weights are packed into n equal columns, each shared by at
 * most two items. See Walker, "An Efficient Method for Generating Discrete Random Variables with General
 * Distributions", ACM TOMS 1977. The O(n) construction follows Vose, IEEE TSE 1991.
 */
import { assert } from '../../base/index.ts';

export class AliasTable {
  /** The fraction of each column that belongs to its own item. The rest belongs to its alias. */
  #shares: Float64Array = new Float64Array(0);
  #aliases: Int32Array = new Int32Array(0);
  #work: Int32Array = new Int32Array(0);
  #size = 0;

  /**
   * Builds the table for items 0 to `size − 1`. All weights must be positive. O(size); allocates only when the table
   * grows.
   */
  build(size: number, weightOf: (item: number) => number): void {
    assert(size > 0, 'an alias table needs at least one item');
    this.#reserve(size);
    const shares = this.#shares;
    let total = 0;
    for (let item = 0; item < size; item++) {
      shares[item] = weightOf(item);
      total += shares[item]!;
    }
    // Underfull columns are stacked at the front of the work list, and overfull columns at the back.
    const work = this.#work;
    let low = 0;
    let high = size;
    for (let item = 0; item < size; item++) {
      this.#aliases[item] = item;
      shares[item] = (shares[item]! * size) / total;
      if (shares[item]! < 1) work[low++] = item;
      else work[--high] = item;
    }
    while (low > 0 && high < size) {
      const small = work[--low]!;
      const large = work[high]!;
      this.#aliases[small] = large;
      shares[large] = shares[large]! - (1 - shares[small]!);
      if (shares[large]! < 1) {
        high += 1;
        work[low++] = large;
      }
    }
    // The remaining columns are exactly full, apart from rounding error.
    while (low > 0) shares[work[--low]!] = 1;
    for (; high < size; high++) shares[work[high]!] = 1;
    this.#size = size;
  }

  /**
   * Returns an item with probability proportional to its weight. `uniform`, in [0, 1), selects both the column and the
   * height within it. O(1).
   */
  draw(uniform: number): number {
    const scaled = uniform * this.#size;
    const column = Math.floor(scaled);
    return scaled - column < this.#shares[column]! ? column : this.#aliases[column]!;
  }

  #reserve(size: number): void {
    if (size <= this.#shares.length) return;
    this.#shares = new Float64Array(size);
    this.#aliases = new Int32Array(size);
    this.#work = new Int32Array(size);
  }
}
