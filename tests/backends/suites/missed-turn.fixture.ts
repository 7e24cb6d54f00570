import { setTimeout as pause } from 'node:timers/promises';
import type { AcquireResult, LeaseStore } from '@quorate/engines';
import { expect } from 'vitest';

/**
 * Checks that a waiter that missed its turn polls often enough to catch the next. The subscriber of `leases` must
 * receive no notifications.
 */
export async function expectPollingWithinTurn(leases: LeaseStore): Promise<void> {
  const acquire = (digit: string): Promise<AcquireResult> =>
    leases.acquire({ name: 'x', attempt: digit.repeat(24), ttlMs: 600_000, waits: true });
  await acquire('a');
  await acquire('b');
  expect(await acquire('b')).toMatchObject({ kind: 'busy', retryAfterMs: 500 });
  await leases.release('x', 'a'.repeat(24));
  // Let the turn of b expire.
  await pause(300);
  expect(await acquire('c')).toMatchObject({ kind: 'taken' });
  expect(await acquire('b')).toMatchObject({ kind: 'busy', retryAfterMs: 150 });
  // A waiter that acquires the lock after missing its turn leaves no entry in the queue.
  await acquire('d');
  await leases.release('x', 'c'.repeat(24));
  await pause(300);
  expect(await acquire('d')).toMatchObject({ kind: 'taken' });
  await leases.release('x', 'd'.repeat(24));
  await acquire('e');
  await acquire('f');
  await leases.release('x', 'e'.repeat(24));
  expect(await acquire('f')).toMatchObject({ kind: 'taken' });
}
