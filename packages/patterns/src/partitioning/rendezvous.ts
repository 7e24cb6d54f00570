/**
 * Rendezvous (highest random weight) hashing. Every node gets a score for each key. The highest-scoring node owns the
 * key, and the next ones hold its replicas. It balances as well as hashing can without a table or virtual nodes, but a
 * lookup scores every node.
 *
 * Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", IEEE/ACM Transactions on Networking 1998.
 * Weighted scores are −w / ln(u), so changing a weight moves keys only to or from that node (Schindelhauer and
 * Schomaker, "Weighted Distributed Hash Tables", SPAA 2005).
 *
 * Suitable for up to about 64 nodes. For more, use `HashRing` or `Maglev`. Immutable.
 */
import { hashKey, mix32 } from './key-hash.ts';
import { nodesWithout, type Placement, type PlacementNode, sortedNodes, weightOf } from './nodes.ts';
import { type CandidateWalk, pickInWalkOrder, ZoneSpread } from './preference-list.ts';

export class Rendezvous implements Placement {
  /** Sorted by id. */
  readonly nodes: readonly PlacementNode[];
  readonly #seeds: Uint32Array;
  /** Empty if all weights are equal, in which case the hashes are compared directly. */
  readonly #weights: Float64Array;
  readonly #spread: ZoneSpread;

  private constructor(nodes: readonly PlacementNode[]) {
    this.nodes = nodes;
    this.#seeds = Uint32Array.from(nodes, ({ id }) => hashKey(id));
    const equal = nodes.every((node) => weightOf(node) === weightOf(nodes[0]!));
    this.#weights = Float64Array.from(equal ? [] : nodes, weightOf);
    this.#spread = new ZoneSpread(nodes.map(({ zone }) => zone));
  }

  /** Creates a placement. Throws `RangeError` for invalid nodes (see `sortedNodes`). */
  static of(nodes: readonly PlacementNode[]): Rendezvous {
    return new Rendezvous(sortedNodes(nodes));
  }

  /** Returns a placement with the node added, or with its weight and zone updated. */
  with(node: PlacementNode): Rendezvous {
    return Rendezvous.of([...nodesWithout(this.nodes, node.id), node]);
  }

  /** Returns a placement without the node, or this one if it is absent. Throws `RangeError` if it is the last node. */
  without(id: string): Rendezvous {
    const rest = nodesWithout(this.nodes, id);
    return rest.length === this.nodes.length ? this : Rendezvous.of(rest);
  }

  ownerOf(key: string): string {
    return this.ownerOfHash(hashKey(key));
  }

  /** O(nodes), with no allocation. The lowest id wins a tie. */
  ownerOfHash(hash: number): string {
    return this.nodes[this.#weights.length > 0 ? this.#cheapest(hash) : this.#highest(hash)]!.id;
  }

  #highest(hash: number): number {
    const seeds = this.#seeds;
    let best = 0;
    let highest = -1;
    for (let i = 0; i < seeds.length; i++) {
      const score = scoreOf(hash, seeds[i]!);
      if (score > highest) {
        highest = score;
        best = i;
      }
    }
    return best;
  }

  #cheapest(hash: number): number {
    const seeds = this.#seeds;
    let best = 0;
    let lowest = Number.POSITIVE_INFINITY;
    for (let i = 0; i < seeds.length; i++) {
      const score = scoreOf(hash, seeds[i]!);
      const weight = this.#weights[i]!;
      // −ln(u) ≥ 1 − u, so that nearly all nodes are ruled out without a logarithm. The margin is for rounding.
      if (0xffff_ffff - score > lowest * weight * MARGIN) continue;
      const cost = costOf(score, weight);
      if (cost < lowest) {
        lowest = cost;
        best = i;
      }
    }
    return best;
  }

  /**
   * Returns up to `count` nodes for a key's replicas, owner first and spread over zones (see `ZoneSpread`). Removing
   * a node does not reorder the others. O(nodes) per candidate examined.
   */
  preferenceList(key: string, count: number): string[] {
    const hash = hashKey(key);
    const seeds = this.#seeds;
    const costs = new Float64Array(seeds.length);
    for (let i = 0; i < seeds.length; i++) {
      const score = scoreOf(hash, seeds[i]!);
      costs[i] = this.#weights.length > 0 ? costOf(score, this.#weights[i]!) : -score;
    }
    return pickInWalkOrder(this.#spread, new CheapestFirst(costs), count).map((place) => this.nodes[place]!.id);
  }
}

/** Yields node indexes in ascending order of cost. */
class CheapestFirst implements CandidateWalk {
  readonly #costs: Float64Array;

  /** Takes ownership of `costs` and overwrites it. */
  constructor(costs: Float64Array) {
    this.#costs = costs;
  }

  next(): number {
    const costs = this.#costs;
    let best = -1;
    let lowest = Number.POSITIVE_INFINITY;
    for (let i = 0; i < costs.length; i++) {
      if (costs[i]! < lowest) {
        lowest = costs[i]!;
        best = i;
      }
    }
    if (best >= 0) costs[best] = Number.POSITIVE_INFINITY;
    return best;
  }
}

/**
 * Returns a node's score as an unsigned 32-bit integer. The seed is mixed in twice, so that different nodes' scores are
 * uncorrelated.
 */
function scoreOf(hash: number, seed: number): number {
  return mix32(Math.imul(mix32(hash ^ seed), 0x9e3779b1) + seed);
}

/** Returns the reciprocal of the weighted score −w / ln(u), so the owner has the lowest cost. */
function costOf(score: number, weight: number): number {
  return -naturalLogarithm(score) / weight;
}

const MARGIN = 2 ** 32 * (1 + 1e-9);
const SQRT_HALF = Math.SQRT1_2;
/** The coefficients 1/3, 1/5, … of the atanh series, in Horner order. The truncation error is below 0.1716^20. */
const TERMS = [1 / 19, 1 / 17, 1 / 15, 1 / 13, 1 / 11, 1 / 9, 1 / 7, 1 / 5, 1 / 3];

/**
 * Computes ln((score + ½) / 2^32) using only operations that IEEE 754 defines exactly. `Math.log` may differ in its
 * last bit between JavaScript engines, which could make two clients place a key differently.
 */
function naturalLogarithm(score: number): number {
  let exponent = Math.clz32(score) === 32 ? -32 : -Math.clz32(score);
  let mantissa = (score + 0.5) / 2 ** (32 + exponent);
  if (mantissa < SQRT_HALF) {
    mantissa *= 2;
    exponent -= 1;
  }
  const ratio = (mantissa - 1) / (mantissa + 1);
  const squared = ratio * ratio;
  let sum = 0;
  for (let i = 0; i < TERMS.length; i++) sum = (sum + TERMS[i]!) * squared;
  return exponent * Math.LN2 + 2 * ratio * (1 + sum);
}
