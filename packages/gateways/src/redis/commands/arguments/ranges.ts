import { toClampedInteger, toFloat } from '../../data/numbers.ts';
import type { SortedList } from '../../data/sorted-list.ts';

/** Returns the elements between two inclusive indexes. Negative indexes count from the end. */
export function within<T>(list: SortedList<T>, from: Uint8Array, to: Uint8Array): T[] {
  const [first, last] = spanOf(list.size, from, to);
  return list.slice(first, last - first);
}

/** Converts two inclusive Redis indexes to a half-open range within `size`. */
export function spanOf(size: number, from: Uint8Array, to: Uint8Array): [first: number, end: number] {
  const [first, last] = [from, to].map((index) => {
    const at = toClampedInteger(index);
    return at < 0 ? at + size : at;
  }) as [number, number];
  const start = Math.max(0, first);
  return [start, Math.max(start, Math.min(size, last + 1))];
}

/** One end of a score range. A leading `(` makes it exclusive. */
export interface Bound<T> {
  readonly at: T;
  readonly isExclusive: boolean;
}

export function scoreBound(bytes: Uint8Array): Bound<number> {
  const isExclusive = bytes[0] === 0x28;
  return { at: toFloat(isExclusive ? bytes.subarray(1) : bytes), isExclusive };
}
