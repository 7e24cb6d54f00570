import { expect } from 'vitest';

/** Equivalent to `expect(actual).toEqual(expected)` for plain data, but about 100 times faster when it passes. */
export function same(actual: unknown, expected: unknown): void {
  if (actual === expected || JSON.stringify(actual) === JSON.stringify(expected)) return;
  expect(actual).toEqual(expected);
}
