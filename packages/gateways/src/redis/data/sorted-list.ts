/** A sorted list stored in chunks. An operation touches one chunk and the lengths of the others. */

/** A chunk is split when it grows to twice this size. */
const CHUNK = 256;

export class SortedList<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #chunks: T[][] = [];
  #size: number;

  /** `items` must be sorted and distinct. */
  constructor(items: readonly T[], compare: (a: T, b: T) => number) {
    this.#compare = compare;
    this.#size = items.length;
    for (let at = 0; at < items.length; at += CHUNK) this.#chunks.push(items.slice(at, at + CHUNK));
  }

  get size(): number {
    return this.#size;
  }

  /** A negative index counts from the end. */
  at(index: number): T | undefined {
    return this.slice(index < 0 ? index + this.#size : index, 1)[0];
  }

  /** Returns the items in the range of `count` indexes that starts at `from`. Indexes outside the list are skipped. */
  slice(from: number, count: number): T[] {
    const end = Math.min(from + count, this.#size);
    const found: T[] = [];
    let start = 0;
    for (const chunk of this.#chunks) {
      if (start >= end) break;
      if (start + chunk.length > from && end > start)
        for (let at = Math.max(0, from - start); at < Math.min(chunk.length, end - start); at++) found.push(chunk[at]!);
      start += chunk.length;
    }
    return found;
  }

  /** A copy of all items. */
  get items(): T[] {
    return ([] as T[]).concat(...this.#chunks);
  }

  /** Yields the items with their indexes, starting at one end. The list must not change during iteration. */
  *from(end: 'first' | 'last'): Generator<readonly [T, number]> {
    const isBack = end === 'last';
    let index = isBack ? this.#size - 1 : 0;
    for (const chunk of isBack ? this.#chunks.toReversed() : this.#chunks)
      for (const item of isBack ? chunk.toReversed() : chunk) yield [item, isBack ? index-- : index++];
  }

  /** Returns the number of leading items for which `isBefore` is true. */
  countBefore(isBefore: (item: T) => boolean): number {
    const chunkIndex = this.#chunkAfter(isBefore);
    let count = 0;
    for (let at = 0; at < chunkIndex; at++) count += this.#chunks[at]!.length;
    const chunk = this.#chunks[chunkIndex];
    return chunk === undefined ? count : count + firstNot(chunk, isBefore);
  }

  /** Does nothing if an equal item exists. */
  add(item: T): void {
    const isBefore = (other: T): boolean => this.#compare(other, item) < 0;
    const chunkIndex = Math.min(this.#chunkAfter(isBefore), Math.max(0, this.#chunks.length - 1));
    const chunk = this.#chunks[chunkIndex];
    const at = chunk === undefined ? 0 : firstNot(chunk, isBefore);
    if (chunk !== undefined && at < chunk.length && this.#compare(chunk[at]!, item) === 0) return;
    this.#size += 1;
    if (chunk === undefined) return void this.#chunks.push([item]);
    chunk.splice(at, 0, item);
    if (chunk.length > 2 * CHUNK) this.#chunks.splice(chunkIndex + 1, 0, chunk.splice(CHUNK));
  }

  remove(item: T): void {
    const isBefore = (other: T): boolean => this.#compare(other, item) < 0;
    const chunkIndex = this.#chunkAfter(isBefore);
    const chunk = this.#chunks[chunkIndex];
    if (chunk === undefined) return;
    const at = firstNot(chunk, isBefore);
    if (this.#compare(chunk[at]!, item) !== 0) return;
    chunk.splice(at, 1);
    this.#size -= 1;
    if (chunk.length === 0) this.#chunks.splice(chunkIndex, 1);
  }

  /** Returns the index of the first chunk whose last item fails `isBefore`. */
  #chunkAfter(isBefore: (item: T) => boolean): number {
    return firstNot(this.#chunks, (chunk) => isBefore(chunk.at(-1)!));
  }
}

function firstNot<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
