import type { Lease } from '@quorate/cluster/client';
import { describe, expect, test } from 'vitest';
import { LeaseCheck } from './lease-check.ts';
import { TestHistory } from './test-history.fixture.ts';

/** A fake client-side lease. */
const held = (id: number, alive: boolean): Lease => ({ id, alive, remainingMs: alive ? 900 : 0 }) as Lease;

describe('the expiry of a lease', () => {
  test('is a violation while its holder considers it valid', () => {
    const history = new TestHistory();
    const check = new LeaseCheck(history.violations);
    check.granted(held(7, true));
    check.expired({ id: 7, ttlSeconds: 2 });
    expect(history.found).toEqual(['lease-safety']);
  });

  test('is allowed once its holder has abandoned it', () => {
    const history = new TestHistory();
    const check = new LeaseCheck(history.violations);
    check.granted(held(7, false));
    check.expired({ id: 7, ttlSeconds: 2 });
    expect(history.found).toEqual([]);
  });

  test('is allowed if the grant was never acknowledged', () => {
    const history = new TestHistory();
    new LeaseCheck(history.violations).expired({ id: 7, ttlSeconds: 2 });
    expect(history.found).toEqual([]);
  });
});

test('only leases that are no longer renewed count as lingering', () => {
  const history = new TestHistory();
  const check = new LeaseCheck(history.violations);
  for (const id of [7, 8, 9]) history.commit({ kind: 'lease-grant', id, ttlSeconds: 2 });
  check.granted(held(7, true));
  check.granted(held(8, false));
  expect(check.unexpiredLeases(history.reference)).toEqual([8, 9]);
  history.commit({ kind: 'lease-revoke', id: 8 });
  history.commit({ kind: 'lease-revoke', id: 9 });
  expect(check.unexpiredLeases(history.reference)).toEqual([]);
});
