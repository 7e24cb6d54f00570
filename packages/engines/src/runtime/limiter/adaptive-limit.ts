import type { ConcurrencyLimit, LimitSample } from '@quorate/patterns/resilience';

/** A response within this multiple of the fastest one during a backlog also counts as fast. */
const FASTEST_FACTOR = 1.5;
const GROWTH = 0.5;
const RECOVERY = 0.25;

export interface AdaptiveLimitOptions {
  /** The limit when nothing is queued and nothing fails. */
  readonly base: number;
  /** The limit never falls below this. Default `base`. */
  readonly min?: number;
  /** The limit never grows beyond this. Default `base`. */
  readonly max?: () => number;
  /** The limit grows only while responses take less than this. Default 1,000. */
  readonly fastMs?: number;
  /** Whether a server that is uniformly slow, because it is far away, may still get more requests. */
  readonly toleratesLatency?: boolean;
}

/**
 * Additive increase and multiplicative decrease around a base limit. The limit grows while requests are queued and
 * responses are fast, and is halved by each timeout. Unlike `AimdLimit`, it returns to its base when the backlog is
 * gone, so that the next burst cannot flood a pool that has become slow in the meantime.
 */
export class AdaptiveLimit implements ConcurrencyLimit {
  readonly #options: AdaptiveLimitOptions;
  #limit: number;
  #fastestMs = Number.POSITIVE_INFINITY;

  constructor(options: AdaptiveLimitOptions) {
    this.#options = options;
    this.#limit = options.base;
  }

  get limit(): number {
    return Math.ceil(this.#limit);
  }

  /** `inFlight` includes the queued requests. */
  update({ rttMs, inFlight, dropped }: LimitSample): void {
    const { base, min = base, max, fastMs = 1000, toleratesLatency = false } = this.#options;
    if (dropped) this.#limit = Math.max(Math.min(min, base), this.#limit / 2);
    else if (this.#limit < base) this.#limit = Math.min(base, this.#limit + RECOVERY);
    else if (max !== undefined) {
      const hasBacklog = inFlight > this.limit;
      const isIdle = !hasBacklog && this.#limit === base;
      this.#fastestMs = isIdle ? Number.POSITIVE_INFINITY : Math.min(this.#fastestMs, rttMs);
      const isFast = rttMs < Math.max(fastMs, toleratesLatency ? FASTEST_FACTOR * this.#fastestMs : 0);
      this.#limit = Math.max(base, Math.min(max(), this.#limit + (hasBacklog && isFast ? GROWTH : -1)));
    }
  }
}
