/**
 * Slow start ramps up the traffic to a new or recovered endpoint while its caches and JIT compiler warm up (Envoy,
 * "Slow start mode"):
 *
 *     factor = max(minShare, (max(age, 1 s) / windowMs) ^ (1 / aggression))
 *
 * It has little effect with low traffic, or when all endpoints are new. Pure; O(1).
 */
import { assert } from '../../base/index.ts';

export interface SlowStartOptions {
  /** Duration of the ramp. */
  readonly windowMs: number;
  /** Shape of the ramp: 1 is linear, higher values rise faster at first, lower values more slowly. Default 1. */
  readonly aggression?: number;
  /** Minimum fraction of the endpoint's weight, in (0, 1]. Default 0.1. */
  readonly minShare?: number;
}

const FIRST_MS = 1000;

/** Ramps up the weight of a new or recovered endpoint. */
export class SlowStart {
  readonly windowMs: number;
  readonly #exponent: number;
  readonly #minShare: number;

  constructor(options: SlowStartOptions) {
    const { windowMs, aggression = 1, minShare = 0.1 } = options;
    assert(windowMs > 0, `windowMs must be > 0, not ${windowMs}`);
    assert(aggression > 0, `aggression must be > 0, not ${aggression}`);
    assert(minShare > 0 && minShare <= 1, `minShare must be in (0, 1], not ${minShare}`);
    this.windowMs = windowMs;
    this.#exponent = 1 / aggression;
    this.#minShare = minShare;
  }

  /** Returns the weight factor, in (0, 1], for an endpoint that became available `sinceMs` ago. */
  factor(sinceMs: number): number {
    // The negated comparison also catches NaN, which would corrupt the balancer's state.
    if (!(sinceMs < this.windowMs)) return 1;
    const timeFactor = Math.min(1, Math.max(sinceMs, FIRST_MS) / this.windowMs);
    return Math.max(this.#minShare, timeFactor ** this.#exponent);
  }
}
