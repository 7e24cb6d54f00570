/**
 * Routes each key to the same endpoint, using a ring, Maglev or rendezvous placement from `partitioning`. If the owner
 * is unavailable, the key is rehashed, so its keys spread over the other endpoints and return when it recovers.
 *
 * The placement should include unhealthy endpoints and change only with membership. Use it for caches and session
 * affinity. For even load, use `BoundedLoads`.
 */
import { assert } from '../../base/index.ts';
import { mix32 } from '../../partitioning/key-hash.ts';
import type { Placement } from '../../partitioning/nodes.ts';
import { type Endpoints, NO_SLOT } from './endpoints.ts';

export interface HashPickerOptions {
  readonly endpoints: Endpoints;
  /** Its node ids are the endpoints' ids. */
  readonly placement: Placement;
  /** Number of rehashed owners to try before falling back to any available endpoint. Default 8. */
  readonly triesMax?: number;
}

/** A load balancer that maps each key to the same available endpoint. */
export class HashPicker {
  readonly #endpoints: Endpoints;
  readonly #triesMax: number;
  #placement: Placement;

  constructor(options: HashPickerOptions) {
    const { triesMax = 8 } = options;
    assert(triesMax >= 1, `triesMax must be >= 1, not ${triesMax}`);
    this.#endpoints = options.endpoints;
    this.#placement = options.placement;
    this.#triesMax = triesMax;
  }

  moveTo(placement: Placement): void {
    this.#placement = placement;
  }

  /**
   * Returns the slot for a 32-bit hash, such as from `hashKey`, or `NO_SLOT` if none is available. Allocates nothing.
   */
  pick(hash: number): number {
    const { candidates } = this.#endpoints;
    let next = hash;
    for (let tries = 0; tries < this.#triesMax; tries++) {
      const slot = this.#endpoints.slotOf(this.#placement.ownerOfHash(next));
      if (slot !== NO_SLOT && candidates.has(slot)) return slot;
      next = mix32(next + 0x9e3779b9);
    }
    return candidates.size === 0 ? NO_SLOT : candidates.at(next % candidates.size);
  }
}
