/**
 * Stateless shuffle sharding. Each customer gets a hand, a small set of workers derived from its name, and few
 * customers share a whole hand. A customer that takes down its workers therefore leaves almost everyone else with some.
 * See MacCárthaigh, "Workload isolation using shuffle-sharding", Amazon Builders' Library.
 *
 * With zones (a lattice), a hand has the same number of workers in each zone, so it also survives a zone failure.
 * Workers are ranked by rendezvous hashing, so adding or removing one changes at most one worker per hand. Customers
 * are hashed to 64 bits because there can be more than 2^32 hands.
 *
 * See `overlapShares` for overlap probabilities, and `AssignedShards` for a guaranteed limit.
 */
import { hashKey, mix32 } from '../partitioning/key-hash.ts';
import { checkDeck, type Deck } from './overlap.ts';

export interface ShardWorker {
  /** The worker's id, which must be unique. */
  readonly id: string;
  /** The failure domain. Workers without one share a default zone. */
  readonly zone?: string;
}

export interface ShuffleShardsOptions {
  /** Number of workers that a hand takes from each zone. */
  readonly perZone: number;
  /** Whether hands are spread over zones. If false, all workers are treated as one zone. Default true. */
  readonly isLattice?: boolean;
}

/** Derives each customer's workers from its name (stateless shuffle sharding). */
export class ShuffleShards {
  /** The number of workers per zone, in order of zone name, and the number that a hand takes from each. */
  readonly deck: Deck;
  readonly #zones: readonly Zone[];

  private constructor(zones: readonly Zone[], perZone: number) {
    this.deck = { zones: zones.map(({ ids }) => ids.length), perZone };
    checkDeck(this.deck);
    this.#zones = zones;
  }

  /** Throws `RangeError` if ids are not unique or a zone has fewer than `perZone` workers. */
  static of(workers: readonly ShardWorker[], options: ShuffleShardsOptions): ShuffleShards {
    const byZone = new Map<string, string[]>();
    const ids = new Set<string>();
    for (const { id, zone = '' } of workers) {
      if (ids.has(id)) throw new RangeError(`worker ids must differ, got ${JSON.stringify(id)} twice`);
      ids.add(id);
      const name = (options.isLattice ?? true) ? zone : '';
      byZone.set(name, [...(byZone.get(name) ?? []), id]);
    }
    const names = [...byZone.keys()].sort();
    return new ShuffleShards(
      names.map((name) => zoneOf(byZone.get(name)!)),
      options.perZone,
    );
  }

  /**
   * Returns the customer's workers, grouped by zone and in rank order. Deterministic for a given set of workers.
   * O(workers · perZone).
   */
  handOf(customer: string): string[] {
    const low = hashKey(customer);
    const high = hashKey(customer, HIGH);
    return this.#zones.flatMap((zone) => favourites(zone, low, high, this.deck.perZone));
  }

  /**
   * Returns each zone's workers in the customer's rank order. A hand is the first `perZone` of each. O(workers · log
   * workers).
   */
  rankingOf(customer: string): string[][] {
    const low = hashKey(customer);
    const high = hashKey(customer, HIGH);
    return this.#zones.map(({ ids, seeds }) => {
      const scores = ids.map((_, at) => scoreOf(low, high, seeds[at]!));
      const places = [...ids.keys()].sort((a, b) => scores[b]! - scores[a]! || a - b);
      return places.map((at) => ids[at]!);
    });
  }
}

interface Zone {
  /** Sorted, so that ties are broken deterministically. */
  readonly ids: readonly string[];
  readonly seeds: Uint32Array;
}

/** Seed for the second 32-bit hash of a customer. */
const HIGH = 0x5bd1e995;

function zoneOf(workers: readonly string[]): Zone {
  const ids = [...workers].sort();
  return { ids, seeds: Uint32Array.from(ids, (id) => hashKey(id)) };
}

/**
 * Returns a worker's unsigned 32-bit score. Customers that collide in one of the two hashes still get different
 * rankings.
 */
function scoreOf(low: number, high: number, seed: number): number {
  return mix32(mix32(low ^ seed) + Math.imul(high, 0x9e3779b1) + seed);
}

function favourites({ ids, seeds }: Zone, low: number, high: number, count: number): string[] {
  const scores = Float64Array.from(seeds, (seed) => scoreOf(low, high, seed));
  const hand: string[] = [];
  while (hand.length < count) {
    let best = 0;
    for (let at = 1; at < scores.length; at++) if (scores[at]! > scores[best]!) best = at;
    hand.push(ids[best]!);
    scores[best] = -1;
  }
  return hand;
}
