/** A chunk is split in two when it grows beyond this. */
const CHUNK_MAX = 512;

interface Chunk<T> {
  readonly keys: string[];
  readonly values: T[];
}

/** Returns the first index below `length` at which `isBefore` is false. */
function search(length: number, isBefore: (index: number) => boolean): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Values in the order of their distinct keys. They are kept in chunks, so that a change moves few of them. */
export class SortedIndex<T> {
  /** Invariant: no chunk is empty. */
  readonly #chunks: Chunk<T>[] = [];

  add(key: string, value: T): void {
    if (this.#chunks.length === 0) return void this.#chunks.push({ keys: [key], values: [value] });
    const [at, offset] = this.#locate(key);
    const { keys, values } = this.#chunks[at]!;
    keys.splice(offset, 0, key);
    values.splice(offset, 0, value);
    if (keys.length > CHUNK_MAX)
      this.#chunks.splice(at + 1, 0, { keys: keys.splice(CHUNK_MAX / 2), values: values.splice(CHUNK_MAX / 2) });
  }

  /** The key must exist. */
  delete(key: string): void {
    const [at, offset] = this.#locate(key);
    const { keys, values } = this.#chunks[at]!;
    keys.splice(offset, 1);
    values.splice(offset, 1);
    if (keys.length === 0) this.#chunks.splice(at, 1);
  }

  /** Returns the first values with keys in `[from, to)`, or the last ones in reverse. */
  scan(from: string, to: string, limit: number, isReversed: boolean = false): T[] {
    const found: T[] = [];
    for (const [values, start, end] of this.#slices(from, to, isReversed)) {
      const count = Math.min(end - start, limit - found.length);
      for (let index = 0; index < count; index++) found.push(values[isReversed ? end - 1 - index : start + index]!);
      if (found.length === limit) break;
    }
    return found;
  }

  count(from: string, to: string): number {
    let count = 0;
    for (const [, start, end] of this.#slices(from, to, false)) count += end - start;
    return count;
  }

  /** Yields the part of each chunk that lies in a range. */
  *#slices(from: string, to: string, isReversed: boolean): Generator<[values: T[], start: number, end: number]> {
    if (this.#chunks.length === 0 || from >= to) return;
    const [[first, start], [last, end]] = [this.#locate(from), this.#locate(to)];
    for (let step = 0; step <= last - first; step++) {
      const at = isReversed ? last - step : first + step;
      const { values } = this.#chunks[at]!;
      yield [values, at === first ? start : 0, at === last ? end : values.length];
    }
  }

  /** Returns the chunk and the offset at which a key is, or would be inserted. */
  #locate(key: string): [at: number, offset: number] {
    const at = search(this.#chunks.length - 1, (index) => this.#chunks[index]!.keys.at(-1)! < key);
    const { keys } = this.#chunks[at]!;
    return [at, search(keys.length, (index) => keys[index]! < key)];
  }
}
