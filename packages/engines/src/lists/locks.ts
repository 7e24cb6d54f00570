import { EngineError } from '../engine-error.ts';
import { inTime } from '../in-time.ts';
import type { Backend } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import { allHeld } from './all-held.ts';

/** Caches know by leases that a value is fresh: nobody holds these. */
const CACHES = /^cache\/[^/]*\//;

export interface HeldLock {
  readonly name: string;
  readonly token: bigint;
  /** Undefined on engines that do not know: etcd, Quorate and Consul. */
  readonly since?: Date;
  /** After which others may have it unless it is renewed. Undefined on engines that do not say. */
  readonly leftMs?: number;
  /** How many wait for it, on engines that serve them in order. */
  readonly waiting?: number;
}

export async function heldLocks(
  env: EngineEnv,
  { name, leases }: Backend<never>,
  prefix: string,
  timeoutMs?: number,
): Promise<readonly HeldLock[]> {
  if (leases.held === undefined) throw new EngineError('unsupported', `${name} does not tell which locks are held`);
  const timed = inTime(env, leases, timeoutMs);
  const held = await (leases.heldPart === undefined ? timed.held!(prefix) : allHeld(timed, prefix));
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
