import type { Clock } from '@quorate/env';
import { TokenBucket as Bucket } from '@quorate/patterns/resilience';
import type { ConsumeResult, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';

interface Rate {
  readonly bucket: Bucket;
  limit: TokenBucket;
}

interface Window {
  /** When each that still counts was spent, the oldest first. */
  readonly spentAt: number[];
  windowMs: number;
}

/** Below this none that nobody uses any more is looked for. */
const SWEEP_MIN = 1024;

export class MemoryMeters implements RateLimitStore {
  readonly #clock: Clock;
  readonly #rates = new Map<string, Rate>();
  readonly #windows = new Map<string, Window>();
  #sweepAt = SWEEP_MIN;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async consume(name: string, amount: number, limit: TokenBucket, ahead: boolean = false): Promise<ConsumeResult> {
    const now = this.#clock.monotonic();
    const { bucket } = this.#rate(name, limit, now);
    if (bucket.take(amount, now)) return { waitMs: 0 };
    if (ahead && bucket.tokens(now) >= 0) return { waitMs: bucket.reserve(amount, now), isAhead: true };
    return { waitMs: Math.max(1, bucket.waitMs(amount, now)) };
  }

  async consumeWithin(name: string, amount: number, { max, windowMs }: Quota): Promise<{ waitMs: number }> {
    const now = this.#clock.monotonic();
    let window = this.#windows.get(name);
    if (window === undefined) {
      this.#sweep(now);
      window = { spentAt: [], windowMs };
      this.#windows.set(name, window);
    }
    window.windowMs = windowMs;
    const { spentAt } = window;
    const stillCounts = spentAt.findIndex((at) => at + windowMs > now);
    spentAt.splice(0, stillCounts < 0 ? spentAt.length : stillCounts);
    const tooMany = spentAt.length + amount - max;
    if (tooMany > 0) return { waitMs: Math.max(1, spentAt[tooMany - 1]! + windowMs - now) };
    for (let i = 0; i < amount; i++) spentAt.push(now);
    return { waitMs: 0 };
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    const now = this.#clock.monotonic();
    if ('perSecond' in limit) return this.#rate(name, limit, now).bucket.tokens(now);
    const { spentAt = [] } = this.#windows.get(name) ?? {};
    return limit.max - spentAt.filter((at) => at + limit.windowMs > now).length;
  }

  async reset(name: string): Promise<void> {
    this.#rates.delete(name);
    this.#windows.delete(name);
  }

  /** One for a name, whatever its limit was before. */
  #rate(name: string, limit: TokenBucket, now: number): Rate {
    const { perSecond, burst } = limit;
    let rate = this.#rates.get(name);
    if (rate === undefined) {
      this.#sweep(now);
      rate = { bucket: new Bucket({ ratePerSecond: perSecond, burst }), limit };
      this.#rates.set(name, rate);
    }
    if (rate.limit.perSecond !== perSecond) rate.bucket.setRate(perSecond, now);
    if (rate.limit.burst !== burst) rate.bucket.setBurst(burst, now);
    rate.limit = limit;
    return rate;
  }

  /** Who has spent nothing for long is as one who never came. */
  #sweep(now: number): void {
    if (this.#rates.size + this.#windows.size < this.#sweepAt) return;
    for (const [name, { bucket, limit }] of this.#rates)
      if (bucket.waitMs(limit.burst, now) === 0) this.#rates.delete(name);
    for (const [name, { spentAt, windowMs }] of this.#windows)
      if (!(spentAt.at(-1)! + windowMs > now)) this.#windows.delete(name);
    this.#sweepAt = Math.max(SWEEP_MIN, 2 * (this.#rates.size + this.#windows.size));
  }
}
