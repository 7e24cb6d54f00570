/** Retries for waits that have no timeout. They continue through cluster outages until their signal aborts. */
import { retry } from '@quorate/env/async';
import { CoreError } from '../../protocol/errors.ts';
import { leasesOf } from '../client-leases.ts';
import type { KeyCalls } from '../key-calls.ts';

/** Delay between attempts. It is short because most failed attempts have already waited for their timeout. */
const PAUSE_MS = 200;
const LEASE_GONE: ReadonlySet<string> = new Set(['lease-lost', 'lease-not-found']);

/** Calls `ask` until it succeeds or fails with an error that is not transient. */
export function retryTransient<T>(
  client: KeyCalls,
  signal: AbortSignal | undefined,
  ask: () => Promise<T>,
  isRetryable: (error: unknown) => boolean = isTransient,
): Promise<T> {
  // After an abort, the next attempt starts immediately and rejects with the client's own error.
  return retry(leasesOf(client).time, ask, { delayMs: PAUSE_MS, retryIf: isRetryable, hurriedBy: signal });
}

/** Whether a retry may succeed. */
export function isTransient(error: unknown): boolean {
  return error instanceof CoreError && error.retryable;
}

/** Also treats a lost lease as transient, because the next attempt creates a new one. */
export function isTransientWithOwnLease(error: unknown): boolean {
  return isTransient(error) || (error instanceof CoreError && LEASE_GONE.has(error.code));
}

export function isCompacted(error: unknown): boolean {
  return error instanceof CoreError && error.code === 'compacted';
}
