import { expect, test } from 'vitest';
import { Histogram } from './index.ts';

test('counts values in each bucket and in the overflow bucket', () => {
  const histogram = Histogram.doubling(0.001, 3);
  expect(histogram.boundsSeconds).toEqual([0.001, 0.002, 0.004]);
  for (const tookMs of [0, 1, 1.5, 4, 5, 500]) histogram.add(tookMs);
  expect([...histogram.counts]).toEqual([2, 1, 1, 2]);
  expect(histogram.sumSeconds).toBeCloseTo(0.5115);
});
