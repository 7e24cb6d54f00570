import { expect, test } from 'vitest';
import { TrailingEntries } from './trailing-entries.ts';

const KIB = 1024;

test('keeps all entries while they fit', () => {
  const trail = new TrailingEntries(1024 * KIB);
  for (let index = 1; index <= 100; index++) trail.add(index, KIB);
  expect(trail.keepFrom).toBe(0);
});

test('keeps about as many bytes as the limit', () => {
  const trail = new TrailingEntries(1024 * KIB);
  for (let index = 1; index <= 100_000; index++) trail.add(index, KIB);
  const kept = 100_000 - trail.keepFrom + 1;
  expect(kept).toBeLessThanOrEqual(1024);
  expect(kept).toBeGreaterThan(1024 - 2 * 64);
});

test('keeps only the last entry if it exceeds the limit', () => {
  const trail = new TrailingEntries(1024 * KIB);
  for (let index = 1; index <= 10; index++) trail.add(index, 4096 * KIB);
  expect(trail.keepFrom).toBe(10);
});
