import { allHeld } from '../../ports/all-held.ts';
import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { withTimeouts } from '../../runtime/intercept.ts';

/** Caches use leases to mark a value as fresh. No process holds these as locks. */
const CACHES = /^cache\/[^/]*\//;

/** A held lock, as listed by `shared.locks()`. */
export interface HeldLock {
  /** The name of the lock. */
  readonly name: string;
  /** The holder's fencing token. */
  readonly token: bigint;
  /** When it was acquired. Undefined on etcd, Quorate and Consul. */
  readonly since?: Date;
  /** Milliseconds until it expires unless renewed. Undefined if the backend does not report it. */
  readonly leftMs?: number;
  /** The number of waiters, on backends with a wait queue. */
  readonly waiting?: number;
}

export async function heldLocks(
  env: EngineEnv,
  { leases }: Backend<never>,
  prefix: string,
  timeoutMs?: number,
): Promise<readonly HeldLock[]> {
  const timed = withTimeouts(env, leases, timeoutMs);
  const held = await (leases.heldPart === undefined ? timed.held(prefix) : allHeld(timed, prefix));
  return held
    .filter((lease) => !CACHES.test(lease.name))
    .map(({ name, token, since, leftMs, waiting }) => ({
      name,
      token,
      ...(since !== undefined && { since: new Date(since) }),
      ...(leftMs !== undefined && { leftMs: Math.round(leftMs) }),
      ...(waiting !== undefined && { waiting }),
    }));
}
