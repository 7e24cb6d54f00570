import { expect, test } from 'vitest';
import { Prefetch } from './prefetch.ts';

/** Returns the size for ten slots, after many quick jobs and then ten with this duration. */
function sizeAfter(durationMs: number): number {
  const prefetch = new Prefetch({ open: () => ({ reserve: (bytes: number) => bytes }) } as never);
  for (let n = 0; n < 1000; n++) prefetch.finished(0.01, 10);
  for (let n = 0; n < 10; n++) prefetch.finished(durationMs, 10);
  return prefetch.size(10);
}

test('a brief pause of the process does not shrink the claims', () => {
  expect(sizeAfter(5)).toBe(sizeAfter(0.01));
});

test('one round of slow jobs ends the prefetching', () => {
  expect(sizeAfter(100)).toBe(0);
});
