import {
  BloomFilter,
  bloomSize,
  CountingBloomFilter,
  QuotientFilter,
  SpaceSaving,
  SplitBlockBloomFilter,
} from '@quorate/patterns/sketches';
import type { Trial } from '../trial.ts';
import { type Random, someKey } from './odd-keys.ts';

interface Filter {
  add(key: string): void;
  has(key: string): boolean;
  /** Returns false if the key was absent. */
  remove?(key: string): boolean;
}

const FILTERS: readonly (() => Filter)[] = [
  () => new BloomFilter(bloomSize(100, 0.01)),
  () => new CountingBloomFilter(bloomSize(100, 0.01)),
  () => new SplitBlockBloomFilter(32),
  () => new QuotientFilter({ quotientBits: 8, remainderBits: 8 }),
];

/** Compares a filter with exact counts. It may have no false negatives and few false positives. */
function filterTrial(random: Random): string | undefined {
  const filter = FILTERS[random(FILTERS.length)]!();
  const counts = new Map<string, number>();
  for (let i = 0; i < 60; i++) {
    const key = someKey(random);
    const count = counts.get(String(key)) ?? 0;
    if (count > 0 && filter.remove !== undefined && random(2) === 0) {
      if (!filter.remove(key)) return `${JSON.stringify(key)} was added, and cannot be removed`;
      counts.set(String(key), count - 1);
    } else if (count < 10) {
      filter.add(key);
      counts.set(String(key), count + 1);
    }
    for (const [text, times] of counts)
      if (times > 0 && !filter.has(text))
        return `${JSON.stringify(text)} was added ${times} times but is reported absent`;
  }
  let falsePositives = 0;
  for (let i = 0; i < 50; i++) if (filter.has((1_000_000 + i) as unknown as string)) falsePositives += 1;
  return falsePositives > 10 ? `${falsePositives} of 50 numeric keys are false positives` : undefined;
}

/** A count may never be too low, and may be too high only by its reported error. */
function spaceSavingTrial(random: Random): string | undefined {
  const sketch = new SpaceSaving<string>(5);
  const counts = new Map<string, number>();
  for (let i = 0; i < 100; i++) {
    const key = String(Math.min(random(12), random(12)));
    const weight = 1 + random(3);
    try {
      sketch.add(key, [Number.NaN, -1, Number.POSITIVE_INFINITY][random(3)]!);
      return 'the sketch accepted an invalid weight';
    } catch (error) {
      if (!String(error).includes('weight')) return `the error does not name the argument weight: ${error}`;
    }
    sketch.add(key, weight);
    counts.set(key, (counts.get(key) ?? 0) + weight);
    for (const { key: found, count, error } of sketch.top()) {
      const right = counts.get(found) ?? 0;
      if (count < right || count - error > right)
        return `${found} occurred ${right} times but has count ${count} with error ${error}`;
    }
    for (const [missing, right] of counts)
      if (sketch.get(missing) === undefined && right > sketch.floor)
        return `${missing} occurred ${right} times but is not tracked`;
  }
  return undefined;
}

export const sketches: Readonly<Record<string, Trial>> = { filters: filterTrial, 'space saving': spaceSavingTrial };
