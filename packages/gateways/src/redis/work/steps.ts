import { isPending } from '../resp/reply.ts';

/**
 * Work that can pause. Each `yield` ends a slice, and other clients may change the data before the next one. Yielding
 * the promise of a write also waits for that write.
 */
export type Steps<T> = Generator<Promise<unknown> | undefined, T, void>;

/** The elements that one slice reads, which takes about 10 ms. */
export const READS_PER_SLICE: number = 4000;
/** The keys or elements that one slice writes. */
export const WRITES_PER_SLICE: number = 500;

/** Runs all steps without pausing. The result is a promise if any of them wrote. */
export function runUnsliced<T>(steps: Steps<T | Promise<T>>): T | Promise<T> {
  const writes: Promise<unknown>[] = [];
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) if (isPending(step.value)) writes.push(step.value);
  const result = step.value;
  return writes.length === 0 ? result : Promise.all([result, ...writes]).then(() => result);
}

/** Runs steps that do not write, without pausing. */
export const finish = <T>(steps: Steps<T>): T => runUnsliced(steps) as T;

/** Counts work, and reports when a slice is full. */
export class SliceCounter {
  #count = 0;

  /** Returns true if the caller should yield now. */
  add(reads: number = 1): boolean {
    this.#count += reads;
    if (this.#count < READS_PER_SLICE) return false;
    this.#count = 0;
    return true;
  }
}

/** Visits each item. Other clients must not be able to change `items`. */
export function* forEachSliced<T>(items: Iterable<T>, visit: (item: T) => unknown): Steps<void> {
  const slice = new SliceCounter();
  for (const item of items) {
    visit(item);
    if (slice.add()) yield;
  }
}

export function* mapSliced<T, U>(items: Iterable<T>, convert: (item: T) => U): Steps<U[]> {
  const results: U[] = [];
  yield* forEachSliced(items, (item) => results.push(convert(item)));
  return results;
}
