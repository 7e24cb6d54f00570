/**
 * The power of two choices: sample two endpoints at random and pick the less loaded. It needs no sorted list and avoids
 * herding onto one endpoint. For n requests on n endpoints, the maximum load is ln ln n / ln 2 + O(1) instead of ln n /
 * ln ln n. More choices add little. See Azar, Broder, Karlin and Upfal, "Balanced Allocations", SIAM J. Comput. 1999,
 * and Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", IEEE TPDS 2001.
 *
 * Sampling respects weights (`AliasTable`). Slow start uses rejection sampling: a new endpoint is accepted with
 * probability equal to its factor. Pure except for `random`; O(choices), with no allocation.
 */
import { assert, type Instant, type RandomNumber, randomBelow } from '../../base/index.ts';
import { randomFraction } from '../../base/random-choice.ts';
import { AliasTable } from './alias-table.ts';
import type { Candidates } from './candidates.ts';
import { type Endpoints, NO_SLOT } from './endpoints.ts';
import type { LoadMetric, Picker } from './load-metric.ts';
import type { SlowStart } from './slow-start.ts';

export interface TwoChoicesOptions {
  readonly endpoints: Endpoints;
  readonly metric: LoadMetric;
  /** Restricts picks, for example to one zone. Default: all candidates. */
  readonly candidates?: Candidates;
  /** Number of endpoints to sample. 1 gives random balancing. Default 2. */
  readonly choices?: number;
  readonly slowStart?: SlowStart;
}

/**
 * Maximum draws when a sample is a duplicate or is rejected by slow start. The last draw is always used, since all
 * endpoints may be new.
 */
const DRAWS_MAX = 8;

/** A load balancer that picks the less loaded of two random endpoints. */
export class TwoChoices implements Picker {
  readonly #random: RandomNumber;
  readonly #endpoints: Endpoints;
  readonly #metric: LoadMetric;
  readonly #candidates: Candidates;
  readonly #choices: number;
  readonly #slowStart: SlowStart | undefined;
  readonly #weights = new AliasTable();
  #weightsOf = -1;

  constructor(random: RandomNumber, options: TwoChoicesOptions) {
    const { choices = 2 } = options;
    assert(Number.isInteger(choices) && choices >= 1, `choices must be an integer >= 1, not ${choices}`);
    this.#random = random;
    this.#endpoints = options.endpoints;
    this.#metric = options.metric;
    this.#candidates = options.candidates ?? options.endpoints.candidates;
    this.#choices = choices;
    this.#slowStart = options.slowStart;
  }

  pick(now: Instant): number {
    const { size } = this.#candidates;
    if (size <= 1) return size === 0 ? NO_SLOT : this.#candidates.at(0);
    let best = this.#draw(now, NO_SLOT);
    for (let drawn = 1; drawn < this.#choices; drawn++) {
      const slot = this.#draw(now, best);
      if (this.#metric.isLess(slot, best, now)) best = slot;
    }
    return best;
  }

  /** Samples a slot, avoiding `not` if possible. */
  #draw(now: Instant, not: number): number {
    let slot = NO_SLOT;
    for (let draws = 0; draws < DRAWS_MAX; draws++) {
      slot = this.#endpoints.isWeighted ? this.#drawByWeight() : this.#drawOther(not);
      if (slot !== not && this.#isAccepted(slot, now)) return slot;
    }
    return slot;
  }

  #drawOther(not: number): number {
    const { size } = this.#candidates;
    if (not === NO_SLOT) return this.#candidates.at(randomBelow(this.#random, size));
    const place = randomBelow(this.#random, size - 1);
    return this.#candidates.at(place < this.#candidates.placeOf(not) ? place : place + 1);
  }

  #drawByWeight(): number {
    if (this.#weightsOf !== this.#candidates.version) {
      this.#weights.build(this.#candidates.size, (place) => this.#endpoints.weightOf(this.#candidates.at(place)));
      this.#weightsOf = this.#candidates.version;
    }
    return this.#candidates.at(this.#weights.draw(randomFraction(this.#random)));
  }

  #isAccepted(slot: number, now: Instant): boolean {
    if (this.#slowStart === undefined) return true;
    const sinceMs = now - this.#endpoints.warmSince(slot);
    return sinceMs >= this.#slowStart.windowMs || this.#random() < this.#slowStart.factor(sinceMs);
  }
}
