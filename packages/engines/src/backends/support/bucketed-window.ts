/**
 * A sliding window in constant space. Time is divided into slots of 1% of the window, and the calls of one slot share
 * a bucket, which expires one window after its last call. So a call stays counted for at least the window, and the
 * quota is never exceeded. It stays counted for at most 1% longer.
 */
import type { ConsumeResult, Quota, RateLimitUsage, TokenBucket } from '../../ports/backend.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

export const SLOTS = 100;

/** The time of the last call in a slot, in milliseconds, and the total amount of its calls. */
export type Bucket = readonly [lastAt: number, amount: number];

export type WindowResult = ConsumeResult & RateLimitUsage;

export interface WindowStep {
  /** The new state, oldest first. */
  readonly buckets: readonly Bucket[];
  readonly result: WindowResult;
}

/** Whether a bucket lies in the future, because the clock was set back. The corrected state must then be stored. */
export const isInFuture = (buckets: readonly Bucket[], now: number): boolean => (buckets.at(-1)?.[0] ?? now) > now;

/** Adds `amount` if it fits. An amount of 0 only reports the usage. */
export function consumeInWindow(stored: readonly Bucket[], amount: number, quota: Quota, now: number): WindowStep {
  const { max, windowMs } = quota;
  const buckets = stored.filter(([at]) => at + windowMs > now).map(([at, count]): Bucket => [Math.min(at, now), count]);
  const remaining = buckets.reduce((rest, [, count]) => rest - count, max);
  const last = buckets.at(-1);
  if (amount > 0 && amount <= remaining) {
    const slotOf = (time: number): number => Math.floor(time / (windowMs / SLOTS));
    const isSameSlot = last !== undefined && slotOf(last[0]) === slotOf(now);
    buckets[buckets.length - Number(isSameSlot)] = [now, amount + (isSameSlot ? last[1] : 0)];
    return { buckets, result: { waitMs: 0, remaining: remaining - amount, resetMs: windowMs } };
  }
  const leftMs = (bucket: Bucket | undefined): number => (bucket === undefined ? 0 : windowMs - (now - bucket[0]));
  let missing = amount - remaining;
  const freedBy = buckets.find(([, count]) => {
    missing -= count;
    return missing <= 0;
  });
  const waitMs = amount === 0 ? 0 : Math.max(1, leftMs(freedBy));
  return { buckets, result: { waitMs, remaining, resetMs: leftMs(last) } };
}

/** Stored times are rounded to microseconds, which must not cost a whole token in `remaining`. */
const ROUNDING_MS = 0.002;

/** The usage of a token bucket that will be full again in `debtMs`. */
export function tokenBucketUsage({ perSecond, burst }: TokenBucket, debtMs: number): RateLimitUsage {
  const resetMs = Math.max(0, debtMs - ROUNDING_MS);
  return { remaining: burst - (resetMs * perSecond) / 1000, resetMs };
}

/** How often a compare-and-set of a limit is repeated. In each round, one of the competing processes succeeds. */
export const CONFLICTS_MAX = 100;

export const tooManyConflicts = (): EngineError =>
  new EngineError('unavailable', 'too many processes are updating the same rate limit', {
    reason: 'overloaded',
    outcome: 'not-applied',
  });
