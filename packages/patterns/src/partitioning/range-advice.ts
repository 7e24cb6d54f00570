/**
 * Recommends splits and merges of key ranges, by size (as in Bigtable) and by load (as in DynamoDB's "split for heat").
 * Two ranges are merged only if together they stay well below the split limits, which prevents oscillation.
 */
import { textKey } from '../base/index.ts';
import type { KeyRange, KeyRanges } from './key-ranges.ts';

export interface RangeLoad {
  readonly sizeBytes: number;
  readonly operationsPerSecond: number;
  /** Sorted sample keys, drawn in proportion to size or, preferably, load. The range is split at their median. */
  readonly sampleKeys: readonly string[];
}

export interface RangeLimits {
  readonly sizeMaxBytes: number;
  readonly operationsPerSecondMax: number;
  /** Adjacent ranges are merged if together they are below this fraction of both limits. Less than 1. Default 0.5. */
  readonly mergeBelow?: number;
}

export type RangeAdvice =
  | { readonly kind: 'split'; readonly range: KeyRange; readonly at: string; readonly because: 'size' | 'load' }
  /**
   * The range is too large or too hot, but all samples are one key, so a split would not help. See `salt` and `cache`
   * in `hot-partitions.ts`.
   */
  | { readonly kind: 'one-hot-key'; readonly range: KeyRange; readonly key: string }
  /** Merge `range` with its successor. `moveFirst` is true if they have different replicas. */
  | { readonly kind: 'merge'; readonly range: KeyRange; readonly with: KeyRange; readonly moveFirst: boolean };

/**
 * Returns at most one recommendation per range, in key order. Ranges without load data are skipped. O(ranges +
 * samples).
 */
export function adviseRanges(
  ranges: KeyRanges,
  loadOf: (range: KeyRange) => RangeLoad | undefined,
  limits: RangeLimits,
): RangeAdvice[] {
  const { sizeMaxBytes, operationsPerSecondMax, mergeBelow = 0.5 } = limits;
  if (!(mergeBelow >= 0 && mergeBelow < 1))
    throw new RangeError(`mergeBelow must be from 0 to below 1, got ${mergeBelow}`);
  for (const [name, limit] of Object.entries({ sizeMaxBytes, operationsPerSecondMax }))
    if (!(limit >= 0)) throw new RangeError(`${name} must be 0 or more, got ${limit}`);
  const advice: RangeAdvice[] = [];
  for (let i = 0; i < ranges.ranges.length; i++) {
    const range = ranges.ranges[i]!;
    const load = loadOf(range);
    if (load === undefined) continue;
    const tooHot = load.operationsPerSecond > operationsPerSecondMax;
    if (tooHot || load.sizeBytes > sizeMaxBytes) {
      const cut = adviseCut(range, load, tooHot ? 'load' : 'size');
      if (cut !== undefined) advice.push(cut);
      continue;
    }
    const next = ranges.ranges[i + 1];
    const nextLoad = next === undefined ? undefined : loadOf(next);
    if (next === undefined || nextLoad === undefined) continue;
    const small = load.sizeBytes + nextLoad.sizeBytes < mergeBelow * sizeMaxBytes;
    const cool = load.operationsPerSecond + nextLoad.operationsPerSecond < mergeBelow * operationsPerSecondMax;
    if (!small || !cool) continue;
    const moveFirst =
      range.replicas.length !== next.replicas.length || !range.replicas.every((node) => next.replicas.includes(node));
    advice.push({ kind: 'merge', range, with: next, moveFirst });
    i += 1;
  }
  return advice;
}

function adviseCut(range: KeyRange, { sampleKeys }: RangeLoad, because: 'size' | 'load'): RangeAdvice | undefined {
  const at = splitPoint(sampleKeys, range.start);
  if (at !== undefined) return { kind: 'split', range, at, because };
  const [key] = sampleKeys;
  return key === undefined ? undefined : { kind: 'one-hot-key', range, key };
}

/**
 * Returns the key that divides the sorted samples most evenly, or undefined if there is none. The key must be greater
 * than `start` and differ from the previous sample. O(samples).
 */
export function splitPoint(sampleKeys: readonly string[], start: string): string | undefined {
  const middle = sampleKeys.length / 2;
  let best: string | undefined;
  let distance = Number.POSITIVE_INFINITY;
  // Skip the first sample, because splitting there would leave the lower half empty.
  for (let i = 1; i < sampleKeys.length; i++) {
    const key = textKey(sampleKeys[i]!);
    if (key <= start || key === textKey(sampleKeys[i - 1]!)) continue;
    if (Math.abs(i - middle) < distance) {
      distance = Math.abs(i - middle);
      best = key;
    }
  }
  return best;
}
