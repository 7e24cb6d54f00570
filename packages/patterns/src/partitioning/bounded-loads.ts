/**
 * Consistent hashing with bounded loads. No node gets more than (1 + ε) times its share, and a key whose node is full
 * goes to the next node on the ring with spare capacity. It suits both in-flight requests (like HAProxy's
 * `hash-balance-factor`) and stored keys. Mirrokni, Thorup and Zadimoghaddam, "Consistent Hashing with Bounded Loads",
 * SODA 2018.
 *
 * A smaller ε balances better but moves more keys: an expected O(1/ε²) per key added or removed. Unlike the other
 * placements, this one is mutable, because it tracks the loads.
 */
import { InvariantError } from '../base/index.ts';
import type { HashRing } from './hash-ring.ts';
import { hashKey } from './key-hash.ts';
import { weightOf } from './nodes.ts';

export interface BoundedLoadsOptions {
  readonly ring: HashRing;
  /** The fraction by which a node may exceed its share. Must be greater than 0. Default 0.25. */
  readonly epsilon?: number;
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export class BoundedLoads {
  readonly epsilon: number;
  #ring: HashRing;
  #totalWeight = 0;
  readonly #weights = new Map<string, number>();
  readonly #loads = new Map<string, number>();
  #total = 0;

  /** @throws `RangeError` if `epsilon` is not greater than 0. */
  constructor(options: BoundedLoadsOptions) {
    const { ring, epsilon = 0.25 } = options;
    if (!(epsilon > 0 && epsilon < Number.POSITIVE_INFINITY))
      throw new RangeError(`epsilon must be greater than 0, got ${epsilon}`);
    this.epsilon = epsilon;
    this.#ring = ring;
    this.#adopt(ring);
  }

  /** The current total load. */
  get total(): number {
    return this.#total;
  }

  /** Returns a node's load. A node removed from the ring keeps its load until that is released. */
  loadOf(id: string): number {
    return this.#loads.get(id) ?? 0;
  }

  /** Returns a node's capacity at a total load: ⌈(1 + ε) · total · share⌉, or 0 if the node is not on the ring. */
  capacityOf(id: string, total: number = this.#total): number {
    return Math.ceil(((1 + this.epsilon) * total * (this.#weights.get(id) ?? 0)) / this.#totalWeight);
  }

  /**
   * Assigns one unit of load and returns the node's id. It always succeeds, because the total capacity exceeds the
   * load.
   */
  acquire(key: string): string {
    return this.acquireHash(hashKey(key));
  }

  /** Like `acquire`, for a precomputed hash. Tries an expected O(1/ε²) nodes. */
  acquireHash(hash: number): string {
    const owner = this.#ring.ownerOfHash(hash);
    const id = this.#hasRoom(owner) ? owner : this.#nextWithRoom(hash);
    this.#loads.set(id, this.loadOf(id) + 1);
    this.#total += 1;
    return id;
  }

  /** Releases one unit of a node's load. Throws `RangeError` if it has none. */
  release(id: string): void {
    const load = this.loadOf(id);
    if (load === 0) throw new RangeError(`cannot release ${JSON.stringify(id)}, which has no load`);
    if (load === 1) this.#loads.delete(id);
    else this.#loads.set(id, load - 1);
    this.#total -= 1;
  }

  /** Switches to another ring. Existing load stays on its nodes until it is released. */
  moveTo(ring: HashRing): void {
    this.#ring = ring;
    this.#adopt(ring);
  }

  #adopt(ring: HashRing): void {
    this.#weights.clear();
    this.#totalWeight = 0;
    for (const node of ring.nodes) {
      this.#weights.set(node.id, weightOf(node));
      this.#totalWeight += weightOf(node);
    }
  }

  #hasRoom(id: string): boolean {
    return this.loadOf(id) < this.capacityOf(id, this.#total + 1);
  }

  #nextWithRoom(hash: number): string {
    for (const id of this.#ring.walk(hash)) if (this.#hasRoom(id)) return id;
    throw new InvariantError('no node has spare capacity, although the total capacity must exceed the load');
  }
}
