/**
 * Client-side throttling ("Site Reliability Engineering", 2016, chapter 21). When the service rejects many requests,
 * the client rejects some locally instead of sending them. Over the last two minutes:
 *
 *     rejection probability = max(0, (requests - K · accepts) / (requests + 1))
 *
 * `requests` includes locally rejected attempts; otherwise the probability could never exceed one half. Some requests
 * always get through, so the throttle recovers by itself. With K = 2 the service rejects about as many requests as it
 * accepts. K = 1.1 protects the service more.
 *
 * Pure: the time and the random number are inputs. O(1).
 */
import type { Instant } from '../../base/index.ts';
import { expectAtLeast, expectFraction } from '../../base/numbers.ts';
import { SlidingWindow } from '../sliding-window.ts';

export interface AdaptiveThrottleOptions {
  /** K in the formula. At least 1. Default 2. */
  readonly multiplier?: number;
  /** The period over which requests and accepts are counted. Default 120,000. */
  readonly windowMs?: number;
  readonly buckets?: number;
}

const REQUESTS = 0;
const ACCEPTS = 1;

/** Decides whether to send a request, based on how many recent requests the service accepted. */
export class AdaptiveThrottle {
  readonly #multiplier: number;
  readonly #window: SlidingWindow;

  constructor(options: AdaptiveThrottleOptions = {}) {
    this.#multiplier = options.multiplier ?? 2;
    expectAtLeast('multiplier', this.#multiplier, 1);
    this.#window = new SlidingWindow(options.windowMs ?? 120_000, options.buckets ?? 24, 2);
  }

  /** The probability that the next request is rejected, in [0, 1). */
  refusalProbability(now: Instant): number {
    this.#window.advance(now);
    const requests = this.#window.total(REQUESTS);
    return Math.max(0, (requests - this.#multiplier * this.#window.total(ACCEPTS)) / (requests + 1));
  }

  /** Counts a request and returns whether to send it. `draw` is a uniform random number in [0, 1). */
  admit(draw: number, now: Instant): boolean {
    const isAdmitted = expectFraction('draw', draw) >= this.refusalProbability(now);
    this.#window.add(REQUESTS);
    return isAdmitted;
  }

  /** Records that the service accepted a request, whatever it responded. */
  accepted(now: Instant): void {
    this.#window.advance(now);
    this.#window.add(ACCEPTS);
  }
}
