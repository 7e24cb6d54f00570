/** Measures endpoint load for a load balancer. */
import type { Instant } from '../../base/index.ts';
import type { Endpoints } from './endpoints.ts';

export interface LoadMetric {
  /** Returns the slot's load. Lower is better; values are comparable only at the same `now`. */
  load(slot: number, now: Instant): number;
  /** Whether `slot` has less load than `than`. Returning a boolean avoids allocating a boxed float. */
  isLess(slot: number, than: number, now: Instant): boolean;
  /** Records the start of a request, and calls `Endpoints.begin`. */
  begin(slot: number, now: Instant): void;
  /** Records the end of the request that started at `beganAt`, whatever its outcome. Call it once per `begin`. */
  end(slot: number, beganAt: Instant, now: Instant): void;
}

/** A load balancer. `pick` returns a slot, or `NO_SLOT` if none is available. */
export interface Picker {
  pick(now: Instant): number;
}

/**
 * Load as outstanding requests divided by weight. Idle endpoints tie regardless of weight, because the random draw
 * already accounts for it.
 */
export class OutstandingRequests implements LoadMetric {
  readonly #endpoints: Endpoints;

  constructor(endpoints: Endpoints) {
    this.#endpoints = endpoints;
  }

  load(slot: number): number {
    return this.#endpoints.pendingOf(slot) / this.#endpoints.weightOf(slot);
  }

  isLess(slot: number, than: number): boolean {
    return this.load(slot) < this.load(than);
  }

  begin(slot: number): void {
    this.#endpoints.begin(slot);
  }

  end(slot: number): void {
    this.#endpoints.end(slot);
  }
}
