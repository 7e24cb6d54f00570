/** Work on many keys, split into slices of about 10 ms so that it does not block the event loop. */

/** A computation that yields between its slices. */
export type Sliced<T> = Generator<void, T, void>;

/** The number of keys that are listed, filtered or sorted in one slice. */
export const SLICE_KEYS: number = 10_000;

/** Runs one slice per event-loop iteration. Returns the result directly if there is only one slice. */
export function runSliced<T>(work: Sliced<T>, nextTurn: () => Promise<void>): T | Promise<T> {
  const first = work.next();
  if (first.done === true) return first.value;
  return (async () => {
    for (;;) {
      await nextTurn();
      const step = work.next();
      if (step.done === true) return step.value;
    }
  })();
}

/** Runs all slices without pausing, for synchronous APIs. */
export function runToEnd<T>(work: Sliced<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Calls `visit` for each key of each batch. `cost` is the work per key, relative to listing one. */
export function* forEachKey(
  batches: Iterable<readonly string[]>,
  visit: (key: string) => void,
  cost: number = 1,
): Sliced<void> {
  let work = 0;
  for (const batch of batches) {
    for (const key of batch) {
      visit(key);
      work += cost;
      if (work < SLICE_KEYS) continue;
      work = 0;
      yield;
    }
  }
}

/** Returns the keys in the order of `Array.prototype.sort`, using a merge sort over sorted runs. */
export function* sortKeys(keys: readonly string[]): Sliced<string[]> {
  if (keys.length <= SLICE_KEYS) return [...keys].sort();
  const middle = keys.length >> 1;
  const left = yield* sortKeys(keys.slice(0, middle));
  yield;
  const right = yield* sortKeys(keys.slice(middle));
  yield;
  const merged = new Array<string>(keys.length);
  for (let at = 0, l = 0, r = 0; at < merged.length; at++) {
    merged[at] = r === right.length || (l < left.length && left[l]! <= right[r]!) ? left[l++]! : right[r++]!;
    // A merge step is much cheaper than sorting a key.
    if ((at + 1) % (4 * SLICE_KEYS) === 0) yield;
  }
  return merged;
}
