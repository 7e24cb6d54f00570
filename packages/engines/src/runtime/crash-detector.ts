import type { Backend } from '../ports/backend.ts';

/**
 * Frequent renewals exist only so that others notice a crash. `quorate/testing` causes every crash itself, so it lets
 * leases last longer, and a test can skip days without simulating each renewal.
 */
export interface CrashDetector {
  /** The duration to use in place of a lease's `ttlMs`. */
  readonly leaseMs: number;
  /** Calls `expire` when `ttlMs` have passed after this instance has crashed, unless the result is disposed. */
  expireAfterCrash(ttlMs: number, expire: (backend: Backend<never>) => Promise<unknown>): Disposable;
}
