import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareBytes } from '../protocol/compare-bytes.ts';
import { prefixEnd, toBytes, toRange, toText } from './keys.ts';

/** Few distinct bytes, so that prefixes and adjacent keys are likely. */
const key = fc.uint8Array({ maxLength: 4 }).map((bytes) => bytes.map((byte) => [0, 1, 254, 255][byte % 4]!));

const within = (k: Uint8Array, { key: from, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): boolean => {
  if (rangeEnd.length === 0) return compareBytes(k, from) === 0;
  const toEnd = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return compareBytes(k, from) >= 0 && (toEnd || compareBytes(k, rangeEnd) < 0);
};

test('a prefix range contains exactly the keys with that prefix', async () => {
  await fc.assert(
    fc.property(key, key, (prefix, k) => {
      if (k.length === 0) return;
      const starts = prefix.every((byte, i) => k[i] === byte);
      expect(within(k, toRange({ prefix }))).toBe(starts);
    }),
    { numRuns: 2000 },
  );
});

test('does not modify the prefix, even in a Buffer', () => {
  const prefix = Buffer.from('jobs/');
  expect(toRange({ prefix })).toEqual({ key: Buffer.from('jobs/'), rangeEnd: toBytes('jobs0') });
  expect(toText(prefix)).toBe('jobs/');
});

test('a range includes its start and excludes its end', () => {
  const range = toRange({ from: 'b', to: 'd' });
  expect(['a', 'b', 'c', 'cc', 'd'].filter((k) => within(toBytes(k), range))).toEqual(['b', 'c', 'cc']);
  expect(within(toBytes('zzz'), toRange({ from: 'b' }))).toBe(true);
  expect(within(toBytes('a'), toRange({ from: '' }))).toBe(true);
});

test('a range contains the keys in [start, end), and may be empty', async () => {
  await fc.assert(
    fc.property(key, key, key, (from, to, k) => {
      if (k.length === 0) return;
      expect(within(k, toRange({ from, to }))).toBe(compareBytes(k, from) >= 0 && compareBytes(k, to) < 0);
      expect(within(k, toRange({ from }))).toBe(compareBytes(k, from) >= 0);
    }),
    { numRuns: 5000 },
  );
});

test('encodes text as UTF-8 and compares bytes as unsigned', () => {
  expect(toText(toBytes('grüße ✓'))).toBe('grüße ✓');
  expect(compareBytes(Uint8Array.of(127), Uint8Array.of(128))).toBeLessThan(0);
  expect([...prefixEnd(Uint8Array.of(255, 255))]).toEqual([0]);
});
