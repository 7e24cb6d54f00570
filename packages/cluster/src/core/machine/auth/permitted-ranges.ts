import type { Permission } from '../../../protocol/users.ts';
import { type KeyRange, keyRange } from '../keys/key-range.ts';

interface Interval {
  readonly low: string;
  /** The exclusive end, or `undefined` for no upper bound. */
  readonly high: string | undefined;
}

/** The union of several permissions' ranges. A request may span several of them if there is no gap. */
export class PermittedRanges {
  readonly #merged: readonly Interval[];

  constructor(permissions: readonly Permission[]) {
    const intervals = permissions
      .map(({ key, rangeEnd }) => intervalOf(keyRange(key, rangeEnd)))
      .filter((interval) => interval.high === undefined || interval.low < interval.high)
      .sort((a, b) => (a.low < b.low ? -1 : a.low > b.low ? 1 : 0));
    const merged: Interval[] = [];
    for (const interval of intervals) {
      const last = merged.at(-1);
      if (last === undefined || isBefore(last.high, interval.low)) merged.push(interval);
      else merged[merged.length - 1] = { low: last.low, high: laterEnd(last.high, interval.high) };
    }
    this.#merged = merged;
  }

  /** Whether the whole range is permitted. O(log n). */
  covers(range: KeyRange): boolean {
    const { low, high } = intervalOf(range);
    let from = 0;
    let to = this.#merged.length;
    while (from < to) {
      const middle = (from + to) >> 1;
      if (this.#merged[middle]!.low <= low) from = middle + 1;
      else to = middle;
    }
    const candidate = this.#merged[from - 1];
    if (candidate === undefined) return false;
    if (candidate.high === undefined) return true;
    // An empty range is permitted if its start is.
    return low < candidate.high && high !== undefined && high <= candidate.high;
  }
}

function intervalOf({ low, high, single }: KeyRange): Interval {
  return { low, high: single ? `${low}\0` : high };
}

/** Whether there is a gap between an interval that ends at `high` and one that starts at `low`. */
function isBefore(high: string | undefined, low: string): boolean {
  return high !== undefined && high < low;
}

function laterEnd(a: string | undefined, b: string | undefined): string | undefined {
  if (a === undefined || b === undefined) return undefined;
  return a > b ? a : b;
}
