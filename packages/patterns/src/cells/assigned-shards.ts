/**
 * Shuffle sharding with a guarantee: no two customers' hands (sets of workers) share more than `overlapMax` workers.
 * This requires a table of all hands. A new hand is the first in the customer's ranking that satisfies the limit, so
 * with few customers it equals the hand from `ShuffleShards`. Follows Route 53 Infima's stateful searching sharder.
 *
 * With m = `overlapMax`, two hands share more than m workers exactly if they share a subset of m + 1 workers, so it
 * suffices to record the subsets of that size in use. Adding a worker to a partial hand checks C(its size, m) subsets.
 * At most `handsAtMost` hands exist. Near that bound the search gets slow, and it stops after `stepsMax`.
 */
import { textKey } from '../base/index.ts';
import { type ShardWorker, ShuffleShards, type ShuffleShardsOptions } from './shuffle-shards.ts';

export interface AssignedShardsOptions extends ShuffleShardsOptions {
  /** Maximum number of workers that two hands may share. At least 0 and less than the hand size. */
  readonly overlapMax: number;
  /** Maximum number of customers. Default 100,000. */
  readonly handsMax?: number;
  /** Maximum number of workers tried in one search. Default 100,000. */
  readonly stepsMax?: number;
}

export type Assignment =
  | { readonly kind: 'assigned'; readonly hand: readonly string[] }
  /** The customer already had this hand. */
  | { readonly kind: 'known'; readonly hand: readonly string[] }
  /** No hand satisfies `overlapMax`. */
  | { readonly kind: 'exhausted' }
  /** The search stopped after `stepsMax`. A valid hand may still exist. */
  | { readonly kind: 'given-up' }
  /** `handsMax` is reached. */
  | { readonly kind: 'full' };

/**
 * Assigns shuffle shards so that any two share at most `overlapMax` workers.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export class AssignedShards {
  readonly #shards: ShuffleShards;
  readonly #overlapMax: number;
  readonly #handsMax: number;
  readonly #stepsMax: number;
  readonly #numberOf: ReadonlyMap<string, number>;
  readonly #hands = new Map<string, readonly string[]>();
  /** Keys of the subsets of `overlapMax + 1` workers that are part of an assigned hand. */
  readonly #taken = new Set<number>();

  /** Throws `RangeError` for invalid workers or options, or if there are too many workers for this `overlapMax`. */
  constructor(workers: readonly ShardWorker[], options: AssignedShardsOptions) {
    this.#shards = ShuffleShards.of(workers, options);
    const { zones, perZone } = this.#shards.deck;
    const { overlapMax, handsMax = 100_000, stepsMax = 100_000 } = options;
    const size = zones.length * perZone;
    if (!Number.isInteger(overlapMax) || overlapMax < 0 || overlapMax >= size)
      throw new RangeError(`overlapMax must be a whole number from 0 to ${size - 1}, got ${overlapMax}`);
    if (workers.length ** (overlapMax + 1) > Number.MAX_SAFE_INTEGER)
      throw new RangeError(`${workers.length} workers are too many for an overlap of ${overlapMax}`);
    if (!(handsMax >= 1 && stepsMax >= 1))
      throw new RangeError(`handsMax and stepsMax must be at least 1, got ${handsMax} and ${stepsMax}`);
    this.#overlapMax = overlapMax;
    this.#handsMax = handsMax;
    this.#stepsMax = stepsMax;
    this.#numberOf = new Map(
      workers
        .map(({ id }) => id)
        .sort()
        .map((id, number) => [id, number]),
    );
  }

  /** Number of customers with a hand. */
  get size(): number {
    return this.#hands.size;
  }

  handOf(customer: string): readonly string[] | undefined {
    return this.#hands.get(textKey(customer, 'a customer'));
  }

  assign(customer: string): Assignment {
    return this.#assign(textKey(customer, 'a customer'));
  }

  #assign(customer: string): Assignment {
    const known = this.#hands.get(customer);
    if (known !== undefined) return { kind: 'known', hand: known };
    if (this.#hands.size >= this.#handsMax) return { kind: 'full' };
    const { perZone } = this.#shards.deck;
    const search: Search = { ranking: this.#shards.rankingOf(customer), perZone, hand: [], stepsLeft: this.#stepsMax };
    if (!this.#search(search, 0, 0)) return { kind: search.stepsLeft <= 0 ? 'given-up' : 'exhausted' };
    for (const subset of this.#subsetsOf(search.hand)) this.#taken.add(subset);
    this.#hands.set(customer, search.hand);
    return { kind: 'assigned', hand: search.hand };
  }

  /** Releases the customer's hand. Returns false if it had none. */
  release(customer: string): boolean {
    const hand = this.handOf(customer);
    if (hand === undefined) return false;
    for (const subset of this.#subsetsOf(hand)) this.#taken.delete(subset);
    return this.#hands.delete(textKey(customer));
  }

  /**
   * Completes the hand, starting at index `from` of the zone's ranking. The search is depth first, so it finds the
   * highest-ranked hand.
   */
  #search(search: Search, zone: number, from: number): boolean {
    const { ranking, perZone, hand } = search;
    if (zone === ranking.length) return true;
    const inZone = hand.length - zone * perZone;
    const workers = ranking[zone]!;
    for (let at = from; at <= workers.length - (perZone - inZone); at++) {
      search.stepsLeft -= 1;
      if (search.stepsLeft <= 0) return false;
      const worker = workers[at]!;
      if (!this.#fits(hand, worker)) continue;
      hand.push(worker);
      if (inZone + 1 < perZone ? this.#search(search, zone, at + 1) : this.#search(search, zone + 1, 0)) return true;
      hand.pop();
    }
    return false;
  }

  /** Whether `worker` can join the hand without completing a subset that is in use. */
  #fits(hand: readonly string[], worker: string): boolean {
    for (const others of subsets(hand, this.#overlapMax))
      if (this.#taken.has(this.#keyOf([...others, worker]))) return false;
    return true;
  }

  *#subsetsOf(hand: readonly string[]): Generator<number> {
    for (const subset of subsets(hand, this.#overlapMax + 1)) yield this.#keyOf(subset);
  }

  /** Encodes a set of workers as a unique number. */
  #keyOf(workers: readonly string[]): number {
    const base = this.#numberOf.size;
    const numbers = workers.map((worker) => this.#numberOf.get(worker)!).sort((a, b) => a - b);
    return numbers.reduce((key, number) => key * base + number, 0);
  }
}

interface Search {
  readonly ranking: readonly (readonly string[])[];
  readonly perZone: number;
  readonly hand: string[];
  stepsLeft: number;
}

/** Yields all subsets of the given size, preserving item order. */
function* subsets<T>(items: readonly T[], size: number, from: number = 0): Generator<T[]> {
  if (size === 0) return yield [];
  for (let at = from; at <= items.length - size; at++)
    for (const rest of subsets(items, size - 1, at + 1)) yield [items[at]!, ...rest];
}

/**
 * Returns an upper bound on the number of hands of `size` workers, in one zone, that share at most `overlapMax` workers
 * pairwise. The bound is not always attainable. See Johnson, "A New Upper Bound for Error-Correcting Codes", IRE
 * Transactions on Information Theory 1962, and Schönheim 1966.
 */
export function handsAtMost(workers: number, size: number, overlapMax: number): number {
  let bound = 1;
  for (let j = overlapMax; j >= 0; j--) bound = Math.floor((bound * (workers - j)) / (size - j));
  return bound;
}
