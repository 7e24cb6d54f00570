/**
 * A token bucket that allows `ratePerSecond` on average and bursts of `burst`. As in `golang.org/x/time/rate`, a
 * reservation may borrow future tokens and then waits for them, so waiters are served in order without polling.
 *
 * Pure: no clock. O(1) time. Memory is constant, except for cancelled reservations that have later ones behind them.
 */
import { expectAbove, expectAtLeast, expectTime } from '../../base/numbers.ts';

export interface TokenBucketOptions {
  /** Tokens added per second. With 0, only the initial burst is available. */
  readonly ratePerSecond: number;
  /** Capacity of the bucket, which starts full. */
  readonly burst: number;
}

/** Tolerance for floating-point error: a token due within this time counts as available. */
const ROUNDING_MS = 1e-3;

/** Returned by `reserve` when the reservation cannot be satisfied. */
export const NEVER: number = Number.POSITIVE_INFINITY;

/** Unrefunded tokens of a cancelled reservation that later reservations were scheduled behind. */
interface Gap {
  readonly count: number;
  readonly tokens: number;
}

const GAPS_MIN = 64;

/** Rounds a due time to microseconds, so that times computed in different ways compare equal. */
const keyOf = (dueAt: number): number => Math.round(dueAt * 1000);

/** A token bucket rate limiter that supports reservations. */
export class TokenBucket {
  #perMs: number;
  #burst: number;
  #tokens: number;
  /** When `#tokens` was last updated. */
  #at = Number.NaN;
  /** When the last reservation is due. */
  #lastDueAt = Number.NEGATIVE_INFINITY;
  /** Gaps by due time. Undefined when no reservation is waiting. */
  #gaps: Map<number, Gap> | undefined;
  /** Expired gaps are purged when the map reaches this size. */
  #gapsMax = GAPS_MIN;

  constructor(options: TokenBucketOptions) {
    expectAtLeast('ratePerSecond', options.ratePerSecond, 0);
    expectAbove('burst', options.burst, 0);
    this.#perMs = options.ratePerSecond / 1000;
    this.#burst = options.burst;
    this.#tokens = options.burst;
  }

  /** Tokens at `now`; negative while reservations wait. */
  tokens(now: number): number {
    // A clock that goes backwards neither adds nor removes tokens.
    if (!(now > this.#at)) return this.#tokens;
    return Math.min(this.#burst, this.#tokens + (now - this.#at) * this.#perMs);
  }

  /** Consumes `count` tokens if they are available now. */
  take(count: number, now: number): boolean {
    return this.reserve(count, now, 0) === 0;
  }

  /**
   * Reserves `count` tokens and returns the milliseconds to wait for them. Returns `NEVER` and reserves nothing if the
   * wait would exceed `waitMaxMs` or `count` exceeds the burst.
   */
  reserve(count: number, now: number, waitMaxMs: number = NEVER): number {
    if (!(count >= 0)) expectAtLeast('count', count, 0);
    if (!(now >= this.#at && now < Number.POSITIVE_INFINITY)) this.#restart(now);
    if (count > this.#burst) return NEVER;
    const left = this.tokens(now) - count;
    const waitMs = left >= 0 ? 0 : this.#comeAfter(-left);
    if (waitMs > waitMaxMs || waitMs === NEVER) return NEVER;
    this.#tokens = left;
    this.#at = now;
    this.#lastDueAt = now + waitMs;
    if (waitMs === 0 && this.#gaps !== undefined) this.#gaps = undefined;
    return waitMs;
  }

  /**
   * Restarts the refill from `now`, on first use or after the clock went backwards. Otherwise refilling would stall
   * until the clock caught up.
   */
  #restart(now: number): void {
    expectTime(now);
    this.#at = now;
  }

  /** Returns the wait for `count` tokens without reserving them. */
  waitMs(count: number, now: number): number {
    const missing = count - this.tokens(now);
    return count > this.#burst ? NEVER : missing <= 0 ? 0 : this.#comeAfter(missing);
  }

  #comeAfter(missing: number): number {
    const waitMs = missing / this.#perMs;
    return waitMs <= ROUNDING_MS ? 0 : waitMs;
  }

  /**
   * Cancels the reservation due at `dueAt` and refunds its tokens. Tokens that later reservations were scheduled behind
   * are refunded only when those are cancelled too. Has no effect after `dueAt`.
   */
  cancel(count: number, dueAt: number, now: number): void {
    expectTime(now);
    if (dueAt < now) return;
    const back = count - (this.#lastDueAt - dueAt) * this.#perMs;
    if (back > 0) this.#giveBack(back, now);
    if (keyOf(dueAt) !== keyOf(this.#lastDueAt))
      return this.#addGap(dueAt, { count, tokens: count - Math.max(0, back) }, now);
    let before = dueAt - count / this.#perMs;
    while (keyOf(before) >= keyOf(now)) {
      const gap = this.#takeGap(before);
      if (gap === undefined) {
        this.#lastDueAt = Math.max(before, now);
        return;
      }
      this.#giveBack(gap.tokens, now);
      before -= gap.count / this.#perMs;
    }
    // No reservation is waiting now, so also refund a cancelled one that was due immediately.
    this.#lastDueAt = now;
    const gap = this.#takeGap(now);
    if (gap !== undefined) this.#giveBack(gap.tokens, now);
  }

  #giveBack(count: number, now: number): void {
    this.#tokens = Math.min(this.#burst, this.tokens(now) + count);
    this.#at = now;
  }

  #addGap(dueAt: number, gap: Gap, now: number): void {
    this.#gaps ??= new Map();
    if (this.#gaps.size >= this.#gapsMax) {
      // Purge expired gaps. Nothing else removes them while the queue is never empty.
      for (const key of this.#gaps.keys()) if (key < keyOf(now)) this.#gaps.delete(key);
      this.#gapsMax = 2 * this.#gaps.size + GAPS_MIN;
    }
    const other = this.#gaps.get(keyOf(dueAt));
    const tokens = gap.tokens + (other?.tokens ?? 0);
    this.#gaps.set(keyOf(dueAt), { count: gap.count + (other?.count ?? 0), tokens });
  }

  #takeGap(dueAt: number): Gap | undefined {
    const key = keyOf(dueAt);
    const gap = this.#gaps?.get(key);
    this.#gaps?.delete(key);
    return gap;
  }

  /** Changes the rate from `now` on. Existing reservations keep their due times. */
  setRate(ratePerSecond: number, now: number): void {
    expectAtLeast('ratePerSecond', ratePerSecond, 0);
    expectTime(now);
    this.#tokens = this.tokens(now);
    this.#at = now;
    this.#perMs = ratePerSecond / 1000;
  }

  /** Changes the capacity and discards any excess tokens. */
  setBurst(burst: number, now: number): void {
    expectAbove('burst', burst, 0);
    expectTime(now);
    this.#tokens = Math.min(burst, this.tokens(now));
    this.#at = now;
    this.#burst = burst;
  }
}
