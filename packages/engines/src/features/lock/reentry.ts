/**
 * Re-enters a lock with its holder's token. The inner handle neither renews nor releases the lease, and ends when the
 * holder's does.
 */

import type { Fence } from '../../ports/backend.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { invalid, leaseLost, shown } from '../../runtime/errors/engine-error.ts';
import { holderOf } from './holder.ts';
import { handlesNamed, LockHandle } from './lock-handle.ts';

export interface Reentry extends Fence {
  readonly ttlMs: number;
  readonly timeoutMs: number;
}

/** How often to check that a holder in another process still has the lock. At most a third of the TTL. */
const CHECK_MS = 1000;
const ADVICE = ', or never was: pass the token of the current holder, or omit token to wait for the lock';

/** Rejects with `lease-lost` unless the token is the current holder's. */
export async function reenter<Tx>(context: Context<Tx>, asked: Reentry, signal?: AbortSignal): Promise<LockHandle<Tx>> {
  const { name, token } = asked;
  if (typeof token !== 'bigint')
    throw invalid(`token must be a bigint, like held.token, not ${shown(token)}: convert a string with BigInt()`);
  signal?.throwIfAborted();
  const outer = handlesNamed(context, [name]).find((held) => held.token === token && !held.isReentrant);
  if (outer === undefined) return reenterRemote(context, asked, signal);
  // The holder is in this process, so no request is needed.
  if (!outer.hasEnded) return outer.inner(async () => {}, true);
  await context.shutdown.throttleRefusal();
  throw leaseLost(asked, ADVICE);
}

async function reenterRemote<Tx>(
  context: Context<Tx>,
  asked: Reentry,
  signal: AbortSignal | undefined,
): Promise<LockHandle<Tx>> {
  const { backend, shutdown, holdings } = context;
  if (shutdown.closing.aborted) await shutdown.refuse();
  const isPresent = await orAborted(isHolder(context, asked), signal);
  shutdown.closing.throwIfAborted();
  if (!isPresent) throw leaseLost(asked, ADVICE);
  const left = new AbortController();
  const ended = (): void => {
    holdings.delete(inner);
    left.abort();
  };
  const { name, token } = asked;
  const inner: LockHandle<Tx> = new LockHandle({
    name,
    token,
    backend,
    isReentrant: true,
    lease: { release: async () => {}, ended },
  });
  holdings.add(inner);
  void follow(context, asked, inner, left.signal);
  return inner;
}

/** Ends `inner` when the holder has lost the lock, or when the backend has not confirmed the holder for one TTL. */
async function follow<Tx>(
  context: Context<Tx>,
  asked: Reentry,
  inner: LockHandle<Tx>,
  left: AbortSignal,
): Promise<void> {
  const { env } = context;
  const { ttlMs } = asked;
  for (let seenAt = env.clock.monotonic(); ;) {
    await sleepUnlessAborted(env, Math.min(CHECK_MS, ttlMs / 3), left);
    if (left.aborted) return;
    const sentAt = env.clock.monotonic();
    const timeoutMs = Math.min(asked.timeoutMs, ttlMs);
    const isPresent = await isHolder(context, { ...asked, timeoutMs }).catch(() => undefined);
    if (isPresent === true) seenAt = sentAt;
    else if (isPresent === false) return inner.lose(leaseLost(asked));
    else if (env.clock.monotonic() - seenAt >= ttlMs)
      return inner.lose(leaseLost(asked, ', as far as is known: the backend is not responding'));
  }
}

/**
 * Reads the holder instead of renewing, which could prolong the lease of a dead holder or shorten that of a live one.
 */
async function isHolder<Tx>({ backend, env }: Context<Tx>, { name, token, timeoutMs }: Reentry): Promise<boolean> {
  const holder = await withTimeout(env, timeoutMs, `looking up the holder of ${name}`, () =>
    holderOf(backend.leases, name),
  );
  return holder === token;
}
