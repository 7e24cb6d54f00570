/**
 * Envoy's least-request load balancer. With equal weights, it samples `choices` endpoints and picks the one with the
 * fewest outstanding requests. With unequal weights, it uses weighted round robin with
 *
 *     effective weight = weight · slow start / (outstanding + 1) ^ bias
 *
 * so slow endpoints are picked less often. A bias of 0 gives plain weighted round robin. Pure except for `random`. A
 * pick is O(choices) or O(log endpoints) and allocates nothing. The first pick after a change is O(endpoints · log
 * endpoints).
 */
import { assert, type Instant, type RandomNumber } from '../../base/index.ts';
import type { Candidates } from './candidates.ts';
import { EarliestDeadline } from './earliest-deadline.ts';
import { type Endpoints, NO_SLOT } from './endpoints.ts';
import { OutstandingRequests, type Picker } from './load-metric.ts';
import type { SlowStart } from './slow-start.ts';
import { TwoChoices } from './two-choices.ts';

export interface LeastRequestOptions {
  readonly endpoints: Endpoints;
  /** Restricts picks, for example to one zone. Default: all candidates. */
  readonly candidates?: Candidates;
  /** Number of endpoints to sample when all weights are equal. Default 2. */
  readonly choices?: number;
  /** How strongly outstanding requests reduce the weight when weights differ. At least 0; default 1. */
  readonly bias?: number;
  readonly slowStart?: SlowStart;
}

/**
 * A load balancer that prefers endpoints with few outstanding requests.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export class LeastRequest implements Picker {
  readonly #endpoints: Endpoints;
  readonly #candidates: Candidates;
  readonly #bias: number;
  readonly #slowStart: SlowStart | undefined;
  readonly #choices: TwoChoices;
  readonly #turns: EarliestDeadline;
  /** The endpoint generation that each slot's deadline belongs to, kept while it is unavailable. 0 means none. */
  readonly #generations: Uint32Array;
  #turnsOf = -1;

  constructor(random: RandomNumber, options: LeastRequestOptions) {
    const { endpoints, bias = 1 } = options;
    assert(bias >= 0, `bias must be >= 0, not ${bias}`);
    this.#endpoints = endpoints;
    this.#candidates = options.candidates ?? endpoints.candidates;
    this.#bias = bias;
    this.#slowStart = options.slowStart;
    this.#choices = new TwoChoices(random, { ...options, metric: new OutstandingRequests(endpoints) });
    this.#turns = new EarliestDeadline(endpoints.endpointsMax);
    this.#generations = new Uint32Array(endpoints.endpointsMax);
  }

  pick(now: Instant): number {
    if (!this.#endpoints.isWeighted) return this.#choices.pick(now);
    if (this.#turnsOf !== this.#candidates.version) this.#adopt(now);
    const slot = this.#turns.next;
    if (slot < 0) return NO_SLOT;
    this.#turns.turn(this.#weightNow(slot, now));
    return slot;
  }

  #weightNow(slot: number, now: Instant): number {
    const weight = this.#endpoints.weightOf(slot) / (this.#endpoints.pendingOf(slot) + 1) ** this.#bias;
    return this.#slowStart === undefined
      ? weight
      : weight * this.#slowStart.factor(now - this.#endpoints.warmSince(slot));
  }

  /**
   * Updates the schedule after the candidates changed. Returning endpoints keep their deadline, so that flapping ones
   * do not starve.
   */
  #adopt(now: Instant): void {
    for (let slot = 0; slot < this.#endpoints.endpointsMax; slot++) {
      if (this.#candidates.has(slot) === this.#turns.has(slot)) continue;
      if (this.#turns.has(slot)) this.#turns.remove(slot);
      else this.#comeBack(slot, now);
    }
    this.#turnsOf = this.#candidates.version;
  }

  #comeBack(slot: number, now: Instant): void {
    const generation = this.#endpoints.generationOf(slot);
    const isKnown = this.#generations[slot] === generation;
    this.#turns.add(slot, this.#weightNow(slot, now), isKnown ? this.#turns.dueOf(slot) : undefined);
    this.#generations[slot] = generation;
  }
}
