/** Options for the round-robin balancers. They ignore load and latency, so they suit uniform endpoints and requests. */
import { type Instant, type RandomNumber, randomBelow } from '../../base/index.ts';
import type { Candidates } from './candidates.ts';
import { type Endpoints, NO_SLOT } from './endpoints.ts';
import type { Picker } from './load-metric.ts';
import type { SlowStart } from './slow-start.ts';

export interface RoundRobinOptions {
  readonly endpoints: Endpoints;
  /** Restricts picks, for example to one zone. Default: all candidates. */
  readonly candidates?: Candidates;
}

/**
 * Unweighted round robin. It cycles in slot order, so membership changes do not disturb the rotation. O(1) plus the
 * skipped slots, with no allocation.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export class RoundRobin implements Picker {
  readonly #candidates: Candidates;
  /** The last picked slot, or a random number before the first pick. */
  #last: number;

  /** Starts at a random slot, so that clients that start together do not all pick the same endpoint first. */
  constructor(random: RandomNumber, options: RoundRobinOptions) {
    this.#candidates = options.candidates ?? options.endpoints.candidates;
    this.#last = randomBelow(random, 2 ** 31);
  }

  pick(): number {
    const { size, slotsEnd } = this.#candidates;
    if (size === 0) return NO_SLOT;
    let slot = this.#last < slotsEnd ? this.#last : this.#last % slotsEnd;
    do slot = slot + 1 < slotsEnd ? slot + 1 : 0;
    while (!this.#candidates.has(slot));
    this.#last = slot;
    return slot;
  }
}

/**
 * Smooth weighted round robin (nginx, `ngx_http_upstream_get_peer`, 2012). On each pick, every endpoint's credit grows
 * by its weight. The endpoint with the most credit is picked and pays the total weight. Weights 5, 1, 1 give a a b a c
 * a a.
 *
 * As in nginx, an unavailable endpoint keeps its credit. A new endpoint starts with the mean credit. O(endpoints), with
 * no allocation.
 */
export class SmoothRoundRobin implements Picker {
  readonly #endpoints: Endpoints;
  readonly #candidates: Candidates;
  readonly #slowStart: SlowStart | undefined;
  readonly #credits: Float64Array;
  /** The endpoint generation that each slot's credit belongs to. 0 means none. */
  readonly #generations: Uint32Array;
  #version = -1;

  constructor(options: RoundRobinOptions & { readonly slowStart?: SlowStart }) {
    this.#endpoints = options.endpoints;
    this.#candidates = options.candidates ?? options.endpoints.candidates;
    this.#slowStart = options.slowStart;
    this.#credits = new Float64Array(options.endpoints.endpointsMax);
    this.#generations = new Uint32Array(options.endpoints.endpointsMax);
  }

  pick(now: Instant): number {
    if (this.#version !== this.#candidates.version) this.#adopt(now);
    let best = NO_SLOT;
    let total = 0;
    for (let place = 0; place < this.#candidates.size; place++) {
      const slot = this.#candidates.at(place);
      const weight = this.#weightNow(slot, now);
      total += weight;
      this.#credits[slot] = this.#credits[slot]! + weight;
      if (best === NO_SLOT || this.#credits[slot]! > this.#credits[best]!) best = slot;
    }
    if (best !== NO_SLOT) this.#credits[best] = this.#credits[best]! - total;
    return best;
  }

  /**
   * Gives new endpoints the mean credit, and clamps all credits to within one total weight of the mean. Otherwise,
   * credit accumulated in a larger set would cause long runs of picks after the set shrinks.
   */
  #adopt(now: Instant): void {
    const credits = this.#credits;
    let known = 0;
    let sum = 0;
    let round = 0;
    for (let place = 0; place < this.#candidates.size; place++) {
      const slot = this.#candidates.at(place);
      round += this.#weightNow(slot, now);
      if (this.#generations[slot] !== this.#endpoints.generationOf(slot)) continue;
      known += 1;
      sum += credits[slot]!;
    }
    const mean = known === 0 ? 0 : sum / known;
    for (let place = 0; place < this.#candidates.size; place++) {
      const slot = this.#candidates.at(place);
      const generation = this.#endpoints.generationOf(slot);
      if (this.#generations[slot] !== generation) credits[slot] = mean;
      this.#generations[slot] = generation;
      credits[slot] = Math.min(mean + round, Math.max(mean - round, credits[slot]!));
    }
    this.#version = this.#candidates.version;
  }

  #weightNow(slot: number, now: Instant): number {
    const weight = this.#endpoints.weightOf(slot);
    return this.#slowStart === undefined
      ? weight
      : weight * this.#slowStart.factor(now - this.#endpoints.warmSince(slot));
  }
}
