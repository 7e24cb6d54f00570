import type { Clock } from '@quorate/env';
import { TokenBucket as Tokens } from '@quorate/patterns/resilience';
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { type Bucket, consumeInWindow, type WindowResult } from '../support/bucketed-window.ts';

interface Rate {
  readonly tokens: Tokens;
  limit: TokenBucket;
}

interface ExactWindow {
  /** The time of each unit that still counts, oldest first. */
  readonly times: number[];
  windowMs: number;
}

/** Unused names are removed only when there are at least this many names. */
const SWEEP_MIN = 1024;

export class MemoryMeters implements RateLimitStore {
  readonly #clock: Clock;
  readonly #rates = new Map<string, Rate>();
  readonly #windows = new Map<string, ExactWindow>();
  readonly #bucketed = new Map<string, { readonly buckets: readonly Bucket[]; readonly until: number }>();
  #sweepAtSize = SWEEP_MIN;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async consume(
    name: string,
    amount: number,
    limit: TokenBucket,
    ahead: boolean = false,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    const now = this.#clock.monotonic();
    const { tokens } = this.#rate(name, limit, now);
    let result: ConsumeResult;
    if (tokens.take(amount, now)) result = { waitMs: 0 };
    else if (ahead && tokens.tokens(now) >= 0) result = { waitMs: tokens.reserve(amount, now), isAhead: true };
    else result = { waitMs: Math.max(1, tokens.waitMs(amount, now)) };
    return withUsage ? { ...result, remaining: tokens.tokens(now), resetMs: tokens.waitMs(limit.burst, now) } : result;
  }

  async consumeWithin(
    name: string,
    amount: number,
    { max, windowMs }: Quota,
    _again?: () => void,
    withUsage: boolean = false,
  ): Promise<ConsumeResult> {
    const now = this.#clock.monotonic();
    let window = this.#windows.get(name);
    if (window === undefined) {
      this.#sweep(now);
      window = { times: [], windowMs };
      this.#windows.set(name, window);
    }
    window.windowMs = windowMs;
    const { times } = window;
    const firstLive = times.findIndex((at) => at + windowMs > now);
    times.splice(0, firstLive < 0 ? times.length : firstLive);
    const excess = times.length + amount - max;
    const waitMs = excess > 0 ? Math.max(1, times[excess - 1]! + windowMs - now) : 0;
    if (waitMs === 0) for (let i = 0; i < amount; i++) times.push(now);
    return withUsage
      ? { waitMs, remaining: max - times.length, resetMs: windowMs - (now - times.at(-1)!) }
      : { waitMs };
  }

  async consumeBucketed(name: string, amount: number, quota: Quota): Promise<WindowResult> {
    const now = this.#clock.monotonic();
    const stored = this.#bucketed.get(name);
    if (stored === undefined) this.#sweep(now);
    const { buckets, result } = consumeInWindow(stored?.buckets ?? [], amount, quota, now);
    if (amount > 0) this.#bucketed.set(name, { buckets, until: now + result.resetMs });
    return result;
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    const now = this.#clock.monotonic();
    if ('perSecond' in limit) return this.#rate(name, limit, now).tokens.tokens(now);
    const { times = [] } = this.#windows.get(name) ?? {};
    return limit.max - times.filter((at) => at + limit.windowMs > now).length;
  }

  async reset(name: string): Promise<void> {
    this.#rates.delete(name);
    this.#windows.delete(name);
  }

  async resetBucketed(name: string): Promise<void> {
    this.#bucketed.delete(name);
  }

  /** A name has one token bucket, which keeps its tokens when the parameters change. */
  #rate(name: string, limit: TokenBucket, now: number): Rate {
    const { perSecond, burst } = limit;
    let rate = this.#rates.get(name);
    if (rate === undefined) {
      this.#sweep(now);
      rate = { tokens: new Tokens({ ratePerSecond: perSecond, burst }), limit };
      this.#rates.set(name, rate);
    }
    if (rate.limit.perSecond !== perSecond) rate.tokens.setRate(perSecond, now);
    if (rate.limit.burst !== burst) rate.tokens.setBurst(burst, now);
    rate.limit = limit;
    return rate;
  }

  get #size(): number {
    return this.#rates.size + this.#windows.size + this.#bucketed.size;
  }

  /** Removes the limits that have their full capacity, which is the same as having no entry. */
  #sweep(now: number): void {
    if (this.#size < this.#sweepAtSize) return;
    for (const [name, { tokens, limit }] of this.#rates)
      if (tokens.waitMs(limit.burst, now) === 0) this.#rates.delete(name);
    for (const [name, { times, windowMs }] of this.#windows)
      if (!(times.at(-1)! + windowMs > now)) this.#windows.delete(name);
    for (const [name, { until }] of this.#bucketed) if (until <= now) this.#bucketed.delete(name);
    this.#sweepAtSize = Math.max(SWEEP_MIN, 2 * this.#size);
  }
}
