import { setTimeout as pause } from 'node:timers/promises';
import type { Leases, Taken } from '@quorate/engines';
import { expect } from 'vitest';

/** `leases`: with a subscriber that hears nothing. */
export async function expectToAskWithinTurn(leases: Leases): Promise<void> {
  const take = (digit: string): Promise<Taken> =>
    leases.take({ name: 'x', attempt: digit.repeat(24), ttlMs: 600_000, waits: true });
  await take('a');
  await take('b');
  expect(await take('b')).toMatchObject({ kind: 'busy', retryAfterMs: 500 });
  await leases.release('x', 'a'.repeat(24));
  // The turn of b.
  await pause(300);
  expect(await take('c')).toMatchObject({ kind: 'taken' });
  expect(await take('b')).toMatchObject({ kind: 'busy', retryAfterMs: 150 });
  // Who takes it after a missed turn leaves no place in the line.
  await take('d');
  await leases.release('x', 'c'.repeat(24));
  await pause(300);
  expect(await take('d')).toMatchObject({ kind: 'taken' });
  await leases.release('x', 'd'.repeat(24));
  await take('e');
  await take('f');
  await leases.release('x', 'e'.repeat(24));
  expect(await take('f')).toMatchObject({ kind: 'taken' });
}
