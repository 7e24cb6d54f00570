import { expect, test } from 'vitest';
import { Prefetch } from './prefetch.ts';

/** Returns the size for ten slots, after many quick jobs ten with this duration, and more quick ones. */
function sizeAfter(durationMs: number, quickJobs = 0): number {
  const prefetch = new Prefetch({ open: () => ({ reserve: (bytes: number) => bytes }) } as never);
  for (let n = 0; n < 1000; n++) prefetch.finished(0.01, 10);
  for (let n = 0; n < 10; n++) prefetch.finished(durationMs, 10);
  for (let n = 0; n < quickJobs; n++) prefetch.finished(0.01, 10);
  return prefetch.size(10);
}

test('the claims stay large during a brief pause of the process, and regain their size within 20 jobs', () => {
  expect(sizeAfter(5)).toBeGreaterThan(100);
  expect(sizeAfter(5, 20)).toBe(sizeAfter(0.01));
});

test('after a long pause of the process, the claims regain their size within 50 jobs', () => {
  expect(sizeAfter(100, 50)).toBe(sizeAfter(0.01));
});

test('one round of slow jobs ends the prefetching', () => {
  expect(sizeAfter(100)).toBe(0);
});
