/**
 * Sizes a client's subset of backends so that the outstanding requests per backend stay within a band (Finagle,
 * `LoadBand.scala`). With `mean` as the outstanding requests smoothed over `smoothMs`:
 *
 *     mean / size ≥ high: add one        mean / size ≤ low: remove one
 *
 * The size changes by at most one per request start or end. The band must be wide enough that a step cannot overshoot
 * it. Use it with `rendezvousSubset`, where a step opens or closes exactly one connection. `deterministicSubset` and
 * `deterministicAperture` are balanced only if all clients use the same size.
 *
 * The mean is weighted by time. Finagle instead applies the count after an event to the interval before it, so one
 * request after a long idle period looks like constant load. Pure; O(1), with no allocation.
 */

import { assert, type Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';

export interface LoadBandOptions {
  /** The smallest subset size. Default 1. */
  readonly sizeMin?: number;
  readonly sizeMax: number;
  /** The subset shrinks at or below this many outstanding requests per backend. Default 0.5. */
  readonly low?: number;
  /**
   * The subset grows at or above this many outstanding requests per backend. Must be at least twice `low`, so that
   * growing from one backend to two stays within the band. Default 2.
   */
  readonly high?: number;
  /** The period over which the number of outstanding requests is smoothed. Default 5,000. */
  readonly smoothMs?: number;
}

/** Adapts the size of a backend subset to the client's load. */
export class LoadBand {
  readonly #sizeMin: number;
  readonly #sizeMax: number;
  readonly #low: number;
  readonly #high: number;
  readonly #smoothMs: number;
  #size: number;
  #outstanding = 0;
  #mean = 0;
  #meanAt: number;

  constructor(options: LoadBandOptions, now: Instant) {
    expectTime(now);
    const { sizeMin = 1, sizeMax, low = 0.5, high = 2, smoothMs = 5_000 } = options;
    assert(sizeMin >= 1 && sizeMax >= sizeMin, `sizeMin must be from 1 to sizeMax (${sizeMax}), not ${sizeMin}`);
    assert(low >= 0 && high >= 2 * low, `high must be at least twice low (${low}), not ${high}`);
    assert(smoothMs > 0, `smoothMs must be > 0, not ${smoothMs}`);
    this.#sizeMin = sizeMin;
    this.#sizeMax = sizeMax;
    this.#low = low;
    this.#high = high;
    this.#smoothMs = smoothMs;
    this.#size = sizeMin;
    this.#meanAt = now;
  }

  /** How many backends are needed now. */
  get size(): number {
    return this.#size;
  }

  /** Smoothed number of outstanding requests, as of the last event. */
  get mean(): number {
    return this.#mean;
  }

  begin(now: Instant): void {
    this.#change(1, now);
  }

  end(now: Instant): void {
    assert(this.#outstanding > 0, 'end() was called without a matching begin()');
    this.#change(-1, now);
  }

  #change(by: 1 | -1, now: Instant): void {
    expectTime(now);
    const w = Math.exp(-Math.max(0, now - this.#meanAt) / this.#smoothMs);
    this.#mean = this.#mean * w + this.#outstanding * (1 - w);
    this.#meanAt = now;
    this.#outstanding += by;
    const each = this.#mean / this.#size;
    if (each >= this.#high && this.#size < this.#sizeMax) this.#size += 1;
    else if (each <= this.#low && this.#size > this.#sizeMin) this.#size -= 1;
  }
}
