/**
 * Work that can touch many keys is written as a generator, which yields whenever its meter has counted one slice. The
 * caller then lets the event loop run. Results must never depend on where a generator yields.
 */

/** A computation that yields between slices, and returns a `T`. */
export type Sliced<T> = Generator<undefined, T>;

/** The units of work in one slice. A unit is about one cache miss, so a slice takes two to four milliseconds. */
export const SLICE_UNITS = 16_384;

/** The cost of each kind of step, in units. Add {@link unitsOfBytes} for the data that it copies or compares. */
export const Cost = { visit: 1, compare: 1, copy: 4, command: 4, write: 8 } as const;

export function unitsOfBytes(bytes: number): number {
  return bytes >>> 7;
}

/** Counts the work done in the current slice. Use it as `if (meter.spend(units)) yield meter.nextSlice();`. */
export class WorkMeter {
  readonly sliceUnits: number;
  #left: number;

  constructor(sliceUnits: number = SLICE_UNITS, firstSliceUnits: number = sliceUnits) {
    this.sliceUnits = sliceUnits;
    this.#left = firstSliceUnits;
  }

  get isSpent(): boolean {
    return this.#left <= 0;
  }

  /** Counts work, and returns whether the slice is used up. */
  spend(units: number): boolean {
    this.#left -= units;
    return this.#left <= 0;
  }

  nextSlice(): undefined {
    this.#left = this.sliceUnits;
  }
}

/** Runs all slices without yielding to the event loop. */
export function runToEnd<T>(work: Sliced<T>): T {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Like `items.map`. `units` returns the cost of one item. */
export function* mapInSlices<T, U>(
  items: readonly T[],
  meter: WorkMeter,
  units: (item: T) => number,
  map: (item: T) => U,
): Sliced<U[]> {
  const mapped: U[] = [];
  for (let i = 0; i < items.length; i++) {
    mapped.push(map(items[i]!));
    if (meter.spend(units(items[i]!))) yield meter.nextSlice();
  }
  return mapped;
}

/** A stable merge sort, which overwrites `items`. A `compare` that is expensive must charge the meter itself. */
export function* sortInSlices<T>(items: T[], meter: WorkMeter, compare: (a: T, b: T) => number): Sliced<T[]> {
  const { length } = items;
  let from = items;
  let to = items.slice();
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      let left = start;
      let right = middle;
      for (let at = start; at < end; at++) {
        const takesLeft = right === end || (left < middle && compare(from[left]!, from[right]!) <= 0);
        to[at] = takesLeft ? from[left++]! : from[right++]!;
        if (meter.spend(Cost.compare)) yield meter.nextSlice();
      }
    }
    [from, to] = [to, from];
  }
  return from;
}
