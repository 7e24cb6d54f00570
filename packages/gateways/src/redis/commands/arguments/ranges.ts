import { toClampedInteger, toFloat } from '../../data/numbers.ts';
import type { SortedList } from '../../data/sorted-list.ts';

/** What is from one index to another, both included; below 0 they count from the end. */
export function within<T>(list: SortedList<T>, from: Uint8Array, to: Uint8Array): T[] {
  const [first, last] = spanOf(list.size, from, to);
  return list.slice(first, last - first);
}

/** The same as indexes: the first, and the one after the last. */
export function spanOf(size: number, from: Uint8Array, to: Uint8Array): [first: number, end: number] {
  const [first, last] = [from, to].map((index) => {
    const at = toClampedInteger(index);
    return at < 0 ? at + size : at;
  }) as [number, number];
  const start = Math.max(0, first);
  return [start, Math.max(start, Math.min(size, last + 1))];
}

/** A bound of a range: `(` before it leaves it out. */
export interface Bound<T> {
  readonly at: T;
  readonly isExclusive: boolean;
}

export function scoreBound(bytes: Uint8Array): Bound<number> {
  const isExclusive = bytes[0] === 0x28;
  return { at: toFloat(isExclusive ? bytes.subarray(1) : bytes), isExclusive };
}
