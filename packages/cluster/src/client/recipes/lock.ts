import type { KeyCalls } from '../key-calls.ts';
import { type AcquireOptions, acquire, Holding, tryAcquire } from './holding.ts';

/**
 * A distributed lock, held until it is released or its lease is lost. Waiters acquire it in arrival order.
 *
 * A holder can lose the lock without noticing, so protect writes with `token` or `guard` (Kleppmann, "How to do
 * distributed locking").
 *
 * @example
 * await using lock = await client.lock('reports');
 * await storage.write(report, { fencingToken: lock.token });
 */
export class Lock extends Holding {}

/** Waits for the lock. An aborted caller leaves the queue. */
export async function lock(client: KeyCalls, name: string, options?: AcquireOptions): Promise<Lock> {
  const { place, ownsLease } = await acquire(client, name, 1, '', options);
  return new Lock(place, ownsLease);
}

/** Resolves with `undefined` if another caller holds the lock. */
export async function tryLock(client: KeyCalls, name: string, options?: AcquireOptions): Promise<Lock | undefined> {
  const held = await tryAcquire(client, name, 1, '', options);
  return held === undefined ? undefined : new Lock(held.place, held.ownsLease);
}
