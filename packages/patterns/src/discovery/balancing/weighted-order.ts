/**
 * Weighted random shuffle: each position goes to one of the remaining items with probability proportional to its
 * weight. It sorts by −ln(u) / weight (Efraimidis and Spirakis, "Weighted Random Sampling with a Reservoir", IPL 2006).
 */
import type { RandomNumber } from '../../base/index.ts';

/** Returns a shuffled copy of `items`. Weights must be positive. O(n log n). */
export function weightedOrder<T>(random: RandomNumber, items: readonly T[], weightOf: (item: T) => number): T[] {
  return items
    .map((item) => ({ item, key: -Math.log(1 - random()) / weightOf(item) }))
    .sort((a, b) => a.key - b.key)
    .map(({ item }) => item);
}
