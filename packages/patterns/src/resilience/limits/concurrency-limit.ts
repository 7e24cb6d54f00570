/**
 * A sample for an adaptive concurrency limit, aggregated over one window of calls.
 *
 * The limit is derived from latency: by Little's law, more concurrency on a saturated service adds latency but no
 * throughput. The three algorithms follow Netflix's concurrency-limits (2018). They are pure and O(1).
 */
import { assert } from '../../base/index.ts';
import { expectAbove, expectAtLeast, expectFinite } from '../../base/numbers.ts';

export interface LimitSample {
  /** Mean round trip in the window. */
  readonly rttMs: number;
  /** Peak concurrency in the window. */
  readonly inFlight: number;
  /** Whether any call was rejected or timed out. */
  readonly dropped: boolean;
}

export interface ConcurrencyLimit {
  /** Maximum number of concurrent calls: an integer >= 1. */
  readonly limit: number;
  update(sample: LimitSample): void;
}

export interface LimitRange {
  readonly initial?: number;
  readonly min?: number;
  readonly max?: number;
}

export interface GradientLimitOptions extends LimitRange {
  /** Weight of each new estimate, in (0, 1]. Default 0.2. */
  readonly smoothing?: number;
  /** Allowed queue size. The limit grows by this much while latency is stable. Default 4. */
  readonly queue?: number;
  /** Number of samples in the long-term latency average. Default 600. */
  readonly longWindow?: number;
  /** Factor by which latency may exceed the long-term average before the limit shrinks. Default 1.5. */
  readonly tolerance?: number;
}

/**
 * A limit that shrinks when latency rises above its long-term average (`Gradient2Limit`):
 *
 *     gradient = long-term RTT · tolerance / current RTT, clamped to [0.5, 1]
 *     limit    = (1 − smoothing) · limit + smoothing · (gradient · limit + queue)
 */
export class GradientLimit implements ConcurrencyLimit {
  readonly #min: number;
  readonly #max: number;
  readonly #smoothing: number;
  readonly #queue: number;
  readonly #tolerance: number;
  readonly #usual: ExponentialAverage;
  #estimate: number;

  constructor(options: GradientLimitOptions = {}) {
    const { initial = 20, min = 20, max = 200, smoothing = 0.2 } = options;
    checkRange(initial, min, max);
    assert(smoothing > 0 && smoothing <= 1, `smoothing must be in (0, 1], not ${smoothing}`);
    this.#estimate = initial;
    this.#min = min;
    this.#max = max;
    this.#smoothing = smoothing;
    this.#queue = options.queue ?? 4;
    this.#tolerance = options.tolerance ?? 1.5;
    expectAtLeast('queue', this.#queue, 0);
    expectAtLeast('longWindow', options.longWindow ?? 600, 1);
    expectAtLeast('tolerance', this.#tolerance, 1);
    this.#usual = new ExponentialAverage(options.longWindow ?? 600, 10);
  }

  get limit(): number {
    return Math.floor(this.#estimate);
  }

  update({ rttMs, inFlight }: LimitSample): void {
    expectSample(rttMs, inFlight);
    const usualMs = this.#usual.add(rttMs);
    // After a long overload the average is inflated, so decay it faster once latency recovers.
    if (usualMs > 2 * rttMs) this.#usual.scale(0.95);
    // At less than half the limit, a sample says nothing about the service's capacity.
    if (inFlight < this.#estimate / 2) return;
    // A coarse clock can report a round trip of 0. Treat that as normal latency.
    const gradient = rttMs > 0 ? Math.max(0.5, Math.min(1, (this.#tolerance * usualMs) / rttMs)) : 1;
    const next = this.#estimate * gradient + this.#queue;
    this.#estimate = clamp(this.#estimate * (1 - this.#smoothing) + next * this.#smoothing, this.#min, this.#max);
  }
}

export interface VegasLimitOptions extends LimitRange {
  /**
   * The limit grows while the estimated queue is below `alpha` and shrinks above `beta`. Defaults: 3 and 6 times
   * log10(limit).
   */
  readonly alpha?: number;
  readonly beta?: number;
  /** The minimum RTT is reset after `probeMultiplier` · limit samples. Default 30. */
  readonly probeMultiplier?: number;
}

/**
 * A limit that bounds the estimated queue, limit · (1 − minimum RTT / current RTT). Suits services with uniform
 * latency. See Brakmo, O'Malley, Peterson, "TCP Vegas", SIGCOMM 1994, and Netflix's `VegasLimit`.
 */
export class VegasLimit implements ConcurrencyLimit {
  readonly #options: VegasLimitOptions;
  readonly #min: number;
  readonly #max: number;
  readonly #probeMultiplier: number;
  #estimate: number;
  #shortestMs = 0;
  #samples = 0;

  constructor(options: VegasLimitOptions = {}) {
    const { initial = 20, min = 1, max = 1000 } = options;
    checkRange(initial, min, max);
    this.#options = options;
    this.#estimate = initial;
    this.#min = min;
    this.#max = max;
    this.#probeMultiplier = options.probeMultiplier ?? 30;
    expectAbove('probeMultiplier', this.#probeMultiplier, 0);
    // Reject NaN: every comparison with it is false, so the limit would never change.
    expectAtLeast('alpha', options.alpha ?? 0, 0);
    expectAtLeast('beta', options.beta ?? 0, 0);
  }

  get limit(): number {
    return Math.floor(this.#estimate);
  }

  update({ rttMs, inFlight, dropped }: LimitSample): void {
    expectSample(rttMs, inFlight);
    this.#samples += 1;
    if (this.#samples > this.#probeMultiplier * this.#estimate) {
      this.#samples = 0;
      this.#shortestMs = 0;
    }
    if (this.#shortestMs === 0 || rttMs < this.#shortestMs) {
      this.#shortestMs = rttMs;
      return;
    }
    const step = Math.max(1, Math.log10(this.#estimate));
    const queue = Math.ceil(this.#estimate * (1 - this.#shortestMs / rttMs));
    const beta = this.#options.beta ?? 6 * step;
    if (dropped) this.#set(this.#estimate - step);
    else if (inFlight * 2 < this.#estimate) return;
    else if (queue <= step) this.#set(this.#estimate + beta);
    else if (queue < (this.#options.alpha ?? 3 * step)) this.#set(this.#estimate + step);
    else if (queue > beta) this.#set(this.#estimate - step);
  }

  #set(estimate: number): void {
    this.#estimate = clamp(estimate, this.#min, this.#max);
  }
}

export interface AimdLimitOptions extends LimitRange {
  /** Factor applied to the limit after a drop, in [0.5, 1). Default 0.9. */
  readonly keep?: number;
  /** Round trips longer than this count as drops. Default 5,000. */
  readonly timeoutMs?: number;
}

/**
 * Additive increase, multiplicative decrease (Chiu and Jain, 1989). The limit grows by one while at least half of it is
 * in use, and shrinks by the factor `keep` after a drop. Only drops reduce it.
 */
export class AimdLimit implements ConcurrencyLimit {
  readonly #min: number;
  readonly #max: number;
  readonly #keep: number;
  readonly #timeoutMs: number;
  #limit: number;

  constructor(options: AimdLimitOptions = {}) {
    const { initial = 20, min = 20, max = 200, keep = 0.9, timeoutMs = 5_000 } = options;
    checkRange(initial, min, max);
    assert(keep >= 0.5 && keep < 1, `keep must be in [0.5, 1), not ${keep}`);
    expectAbove('timeoutMs', timeoutMs, 0);
    this.#limit = initial;
    this.#min = min;
    this.#max = max;
    this.#keep = keep;
    this.#timeoutMs = timeoutMs;
  }

  get limit(): number {
    return this.#limit;
  }

  update({ rttMs, inFlight, dropped }: LimitSample): void {
    expectSample(rttMs, inFlight);
    let limit = this.#limit;
    if (dropped || rttMs > this.#timeoutMs) limit = Math.floor(limit * this.#keep);
    else if (inFlight * 2 >= limit) limit += 1;
    this.#limit = clamp(limit, this.#min, this.#max);
  }
}

/**
 * An exponential moving average over about `window` samples. Uses the arithmetic mean for the first `warmup` samples.
 */
export class ExponentialAverage {
  readonly #warmup: number;
  readonly #factor: number;
  #count = 0;
  #sum = 0;
  #value = 0;

  constructor(window: number, warmup: number) {
    this.#factor = 2 / (window + 1);
    this.#warmup = warmup;
  }

  get value(): number {
    return this.#value;
  }

  add(sample: number): number {
    if (this.#count < this.#warmup) {
      this.#count += 1;
      this.#sum += sample;
      this.#value = this.#sum / this.#count;
    } else this.#value = this.#value * (1 - this.#factor) + sample * this.#factor;
    return this.#value;
  }

  scale(by: number): void {
    this.#value *= by;
    this.#sum *= by;
  }
}

function checkRange(initial: number, min: number, max: number): void {
  expectAtLeast('min', min, 1);
  assert(max >= initial && initial >= min, `initial must be between min and max (${min} and ${max}), not ${initial}`);
}

/** Rejects non-finite samples, which would corrupt every later estimate. */
function expectSample(rttMs: number, inFlight: number): void {
  expectFinite('rttMs', rttMs);
  expectFinite('inFlight', inFlight);
}

function clamp(value: number, min: number, max: number): number {
  return Math.max(min, Math.min(max, value));
}
