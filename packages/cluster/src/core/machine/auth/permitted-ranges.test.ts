import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PermittedRanges } from './permitted-ranges.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const allowed = (...ranges: readonly (readonly [string, string?])[]): PermittedRanges =>
  new PermittedRanges(
    ranges.map(([key, end]) => ({
      access: 'read',
      key: bytes(key),
      rangeEnd: end === undefined ? undefined : bytes(end),
    })),
  );
const range = (low: string, high?: string) => ({ low, high, single: false });
const key = (low: string) => ({ low, high: undefined, single: true });

test('a range may span adjacent permissions', () => {
  const ranges = allowed(['c', 'e'], ['a', 'c'], ['g', 'h']);
  expect(ranges.covers(range('a', 'e'))).toBe(true);
  expect(ranges.covers(range('b', 'd'))).toBe(true);
  expect(ranges.covers(range('a', 'f'))).toBe(false);
  expect(ranges.covers(range('d', 'h'))).toBe(false);
  expect(ranges.covers(key('e'))).toBe(false);
  expect(ranges.covers(key('g'))).toBe(true);
  expect(ranges.covers(range('g'))).toBe(false);
});

test('a permission without an end covers all keys from its start', () => {
  const ranges = allowed(['m', '\0'], ['a']);
  expect(ranges.covers(range('m'))).toBe(true);
  expect(ranges.covers(range('n', 'zz'))).toBe(true);
  expect(ranges.covers(range('l'))).toBe(false);
  expect(ranges.covers(key('a'))).toBe(true);
  expect(ranges.covers(range('a', 'b'))).toBe(false);
});

test('a range is covered exactly when each of its keys is', async () => {
  // Single-letter keys, and the gaps between them.
  const place = fc.integer({ min: 0, max: 9 });
  const pair = fc.tuple(place, place);
  await fc.assert(
    fc.property(fc.array(pair, { maxLength: 5 }), pair, (given, [from, to]) => {
      fc.pre(from < to);
      const ranges = allowed(...given.map(([a, b]): [string, string] => [String(a), String(b)]));
      const isCovered = (at: number): boolean => given.some(([a, b]) => a <= at && at < b);
      const each = Array.from({ length: to - from }, (_, i) => isCovered(from + i)).every(Boolean);
      expect(ranges.covers(range(String(from), String(to)))).toBe(each);
    }),
  );
});
