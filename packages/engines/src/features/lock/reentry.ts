/** Entering a lock by the token of its holder. Such a hold owns nothing: it neither renews the lease nor gives it back, and it ends when the holder's does. */
import { EngineError, invalid, leaseLost, shown } from '../../runtime/errors/engine-error.ts';
import type { Fence } from '../../ports/backend.ts';
import { limited, orAborted, rest } from '../../runtime/async/time.ts';
import { LockHandle } from './lock-handle.ts';
import { holderOf } from './holder.ts';
import type { Place } from '../../runtime/context.ts';

export interface Reentry extends Fence {
  readonly ttlMs: number;
  readonly timeoutMs: number;
}

/** How often the engine is asked whether a holder in another process still has the lock, unless a third of the lease is less. */
const LOOK_MS = 1000;
const ADVICE = ', or never was: pass the token of the current holder, or omit token to wait for the lock';

/** Rejects with `lease-lost` unless the token is that of the present holder. */
export async function reenter<Tx>(place: Place<Tx>, asked: Reentry, signal?: AbortSignal): Promise<LockHandle<Tx>> {
  const { name, token } = asked;
  if (typeof token !== 'bigint')
    throw invalid(`token must be a bigint, like held.token, not ${shown(token)}: convert a string with BigInt()`);
  signal?.throwIfAborted();
  const outer = place.holdings.named([name]).find((held) => held.token === token && !held.isGuest);
  if (outer === undefined) return underOther(place, asked, signal);
  // The holder is in this process: the engine need not be asked.
  if (!outer.isOver) return outer.inner({ isGuest: true, end: async () => {} });
  await place.lines.brake();
  throw leaseLost(asked, ADVICE);
}

async function underOther<Tx>(
  place: Place<Tx>,
  asked: Reentry,
  signal: AbortSignal | undefined,
): Promise<LockHandle<Tx>> {
  const { engine, lines, holdings } = place;
  if (lines.closing.aborted) await lines.refuse();
  const isPresent = await orAborted(isHolder(place, asked), signal);
  lines.closing.throwIfAborted();
  if (!isPresent) throw leaseLost(asked, ADVICE);
  const left = new AbortController();
  const leave = (): void => {
    holdings.delete(inner);
    left.abort();
  };
  const { name, token } = asked;
  const inner: LockHandle<Tx> = new LockHandle({ name, token, engine, isGuest: true, end: async () => {}, leave });
  holdings.add(inner);
  void follow(place, asked, inner, left.signal);
  return inner;
}

/** Ends `inner` when its holder has gone, or when the engine has not said otherwise for as long as a lease lasts. */
async function follow<Tx>(place: Place<Tx>, asked: Reentry, inner: LockHandle<Tx>, left: AbortSignal): Promise<void> {
  const { env } = place;
  const { ttlMs } = asked;
  for (let seenAt = env.clock.monotonic(); ; ) {
    await rest(env, Math.min(LOOK_MS, ttlMs / 3), left);
    if (left.aborted) return;
    const askedAt = env.clock.monotonic();
    const timeoutMs = Math.min(asked.timeoutMs, ttlMs);
    const isPresent = await isHolder(place, { ...asked, timeoutMs }).catch(() => undefined);
    if (isPresent === true) seenAt = askedAt;
    else if (isPresent === false) return inner.lose(leaseLost(asked));
    else if (env.clock.monotonic() - seenAt >= ttlMs)
      return inner.lose(leaseLost(asked, ', as far as is known: the backend is not responding'));
  }
}

/** By looking, not by renewing: that would keep the lease of a holder that has died, or cut one short. */
async function isHolder<Tx>({ engine, env }: Place<Tx>, { name, token, timeoutMs }: Reentry): Promise<boolean> {
  const holder = await limited(env, timeoutMs, `looking up the holder of ${name}`, () => holderOf(engine.leases, name));
  if (holder === 'unknown')
    throw new EngineError(
      'unsupported',
      `${engine.name} cannot look up the holder of ${name}: re-enter the lock in the process that holds it`,
    );
  return holder === token;
}
