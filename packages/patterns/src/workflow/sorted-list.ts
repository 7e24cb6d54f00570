/** A list that stays sorted. It is fastest if items are added at the end, and removed from the front. */
export class SortedList<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #items: T[] = [];
  /** The index of the first item. Those before it have been removed. */
  #start = 0;

  /** @param compare Must return 0 only for an item and itself, and must not change while an item is in the list. */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  get first(): T | undefined {
    return this.#items[this.#start];
  }

  *[Symbol.iterator](): Generator<T> {
    for (let index = this.#start; index < this.#items.length; index++) yield this.#items[index]!;
  }

  /** Returns false if the item was in the list already. */
  add(item: T): boolean {
    const index = this.#indexOf(item);
    if (this.#items[index] === item) return false;
    if (index === this.#items.length) this.#items.push(item);
    else this.#items.splice(index, 0, item);
    return true;
  }

  /** Returns false if the item was not in the list. */
  delete(item: T): boolean {
    const index = this.#indexOf(item);
    if (this.#items[index] !== item) return false;
    if (index === this.#items.length - 1) this.#items.pop();
    else if (index > this.#start) this.#items.splice(index, 1);
    else if (++this.#start * 2 >= this.#items.length) {
      this.#items.splice(0, this.#start);
      this.#start = 0;
    }
    return true;
  }

  #indexOf(item: T): number {
    let low = this.#start;
    let high = this.#items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(this.#items[middle]!, item) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
