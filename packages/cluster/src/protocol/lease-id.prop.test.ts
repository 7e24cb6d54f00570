import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareLeaseIds, exactLeaseId, isLeaseId, isLong, leaseIdOf, readLeaseId, writeLeaseId } from './lease-id.ts';

const LAST = 2n ** 63n - 1n;
/** The boundaries between the ranges of ids that have different representations. */
const ENDS = [0n, 1n, 2n ** 53n - 1n, 2n ** 53n, 2n ** 53n + (1023n << 52n) - 1n, LAST - 1n, LAST];
const NEAR = ENDS.flatMap((end) => [end - 2n, end - 1n, end, end + 1n, end + 2n]).filter(
  (id) => id >= 0n && id <= LAST,
);
const anyId = fc.oneof(fc.constantFrom(...NEAR), fc.bigInt({ min: 0n, max: LAST }));

test('every 63-bit id maps to a distinct number, and safe integers map to themselves', async () => {
  await fc.assert(
    fc.property(anyId, (id) => {
      const held = leaseIdOf(id);
      expect(exactLeaseId(held)).toBe(id);
      expect([isLeaseId(held), isLong(held)]).toEqual([true, id > BigInt(Number.MAX_SAFE_INTEGER)]);
      expect(JSON.parse(JSON.stringify(held))).toBe(held);
    }),
  );
  expect(new Set(NEAR.map(leaseIdOf)).size).toBe(new Set(NEAR).size);
});

test('ids keep their order, also relative to other integers', async () => {
  await fc.assert(
    fc.property(anyId, anyId, (a, b) => {
      expect(Math.sign(compareLeaseIds(leaseIdOf(a), leaseIdOf(b)))).toBe(a < b ? -1 : a > b ? 1 : 0);
      expect(compareLeaseIds(-7, leaseIdOf(a))).toBeLessThan(0);
    }),
  );
});

test('ids round-trip, and safe ones encode like any integer', async () => {
  await fc.assert(
    fc.property(anyId, (id) => {
      const writer = new ByteWriter();
      writeLeaseId(writer, leaseIdOf(id));
      const bytes = writer.take();
      const reader = new ByteReader(bytes);
      expect(readLeaseId(reader)).toBe(leaseIdOf(id));
      reader.expectEnd();
      if (id <= Number.MAX_SAFE_INTEGER) expect(new ByteReader(bytes).uint()).toBe(Number(id));
    }),
  );
});

test('rejects values that are not lease ids', () => {
  for (const id of [-1, -2, 1.5, 2 ** 53, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY])
    expect([id, isLeaseId(id)]).toEqual([id, false]);
  for (const id of [-1n, LAST + 1n]) expect(() => leaseIdOf(id)).toThrow(RangeError);
});
