/**
 * Peak EWMA estimates an endpoint's latency. It adopts a higher latency immediately and a lower one gradually. The rule
 * is Finagle's (`PeakEwma.scala`, 2012):
 *
 *     on a response:    cost = rtt                          if rtt > cost
 *                       cost = cost · w + rtt · (1 − w)     otherwise; w = e^(−time since the last response / decayMs)
 *     load:             cost · w · (outstanding + 1)
 *     no response yet:  0 if nothing is outstanding, otherwise `PENALTY`
 *
 * There are three differences from Finagle:
 *
 * 1. Reading the load has no side effect, so the average does not depend on how often it is read.
 * 2. While requests are outstanding, the cost is at least the time without progress. Otherwise the cost of an
 *    unresponsive endpoint would decay faster than its requests accumulate.
 * 3. With weights, load = cost · w · (outstanding / weight + 1).
 *
 * The decay gives a formerly slow endpoint another chance after some idle time. Pure; O(1), 28 bytes per endpoint.
 */

import { assert, type Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import type { Endpoints } from './endpoints.ts';
import type { LoadMetric } from './load-metric.ts';

export interface PeakEwmaOptions {
  /** Time constant of the decay: a sample loses 63 % of its weight in this time. Default 10,000. */
  readonly decayMs?: number;
}

/** The load of an endpoint that has outstanding requests and has never responded. It exceeds any real cost. */
export const PENALTY: number = 2 ** 47;

/** Lower bound on the RTT, so that a response within one clock tick has a non-zero cost. */
const RTT_MIN_MS = 0.001;

/** A load metric based on recent peak latency and outstanding requests. */
export class PeakEwma implements LoadMetric {
  readonly #endpoints: Endpoints;
  readonly #decayMs: number;
  readonly #costs: Float64Array;
  /** When each cost was last updated. */
  readonly #stamps: Float64Array;
  /** The time of the last progress: a request ended, or one started on an idle endpoint. */
  readonly #quietSince: Float64Array;
  /** The endpoint generation that each slot's cost belongs to. 0 means none. */
  readonly #generations: Uint32Array;

  constructor(endpoints: Endpoints, options: PeakEwmaOptions = {}) {
    const { decayMs = 10_000 } = options;
    assert(decayMs > 0, `decayMs must be > 0, not ${decayMs}`);
    this.#endpoints = endpoints;
    this.#decayMs = decayMs;
    this.#costs = new Float64Array(endpoints.endpointsMax);
    this.#stamps = new Float64Array(endpoints.endpointsMax);
    this.#quietSince = new Float64Array(endpoints.endpointsMax);
    this.#generations = new Uint32Array(endpoints.endpointsMax);
  }

  load(slot: number, now: Instant): number {
    const pending = this.#endpoints.pendingOf(slot);
    if (!this.#isKnown(slot)) return pending === 0 ? 0 : PENALTY + pending;
    return this.costMs(slot, now) * (pending / this.#endpoints.weightOf(slot) + 1);
  }

  isLess(slot: number, than: number, now: Instant): boolean {
    return this.load(slot, now) < this.load(than, now);
  }

  /** Returns the expected round-trip time, excluding queueing, or 0 before the first response. */
  costMs(slot: number, now: Instant): number {
    if (!this.#isKnown(slot)) return 0;
    const decayed = this.#costs[slot]! * this.#decay(now - this.#stamps[slot]!);
    if (this.#endpoints.pendingOf(slot) === 0) return decayed;
    return Math.max(decayed, now - this.#quietSince[slot]!);
  }

  begin(slot: number, now: Instant): void {
    expectTime(now);
    if (this.#endpoints.pendingOf(slot) === 0) this.#quietSince[slot] = now;
    this.#endpoints.begin(slot);
  }

  end(slot: number, beganAt: Instant, now: Instant): void {
    expectTime(beganAt);
    expectTime(now);
    const rttMs = Math.max(now - beganAt, RTT_MIN_MS);
    const costMs = this.#isKnown(slot) ? this.#costs[slot]! : 0;
    if (rttMs > costMs) this.#costs[slot] = rttMs;
    else {
      const w = this.#decay(now - this.#stamps[slot]!);
      this.#costs[slot] = costMs * w + rttMs * (1 - w);
    }
    this.#stamps[slot] = now;
    this.#quietSince[slot] = now;
    this.#generations[slot] = this.#endpoints.generationOf(slot);
    this.#endpoints.end(slot);
  }

  #isKnown(slot: number): boolean {
    return this.#generations[slot] === this.#endpoints.generationOf(slot);
  }

  #decay(elapsedMs: number): number {
    return elapsedMs > 0 ? Math.exp(-elapsedMs / this.#decayMs) : 1;
  }
}
