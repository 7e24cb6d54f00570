/**
 * Exact overlap statistics for shuffle sharding. A hand is the set of workers assigned to a customer. The overlap of
 * two hands is hypergeometric within each zone, and the zones are convolved. See MacCárthaigh, "Workload isolation
 * using shuffle-sharding", Amazon Builders' Library, and Route 53 Infima's lattices.
 *
 * Counts are exact bigints. Only probabilities are rounded, to double precision.
 */

/** Returns the binomial coefficient C(n, k), or 0 if k is out of range. O(k). */
export function binomial(n: number, k: number): bigint {
  if (k < 0 || k > n) return 0n;
  let ways = 1n;
  for (let i = 1n; i <= BigInt(Math.min(k, n - k)); i++) ways = (ways * (BigInt(n) - i + 1n)) / i;
  return ways;
}

/**
 * The pool that hands are drawn from: the number of workers in each zone, and how many a hand takes per zone. Use one
 * zone if zones do not matter.
 */
export interface Deck {
  readonly zones: readonly number[];
  readonly perZone: number;
}

/** Throws `RangeError` unless each zone has at least `perZone` workers. */
export function checkDeck({ zones, perZone }: Deck): void {
  if (zones.length === 0 || !Number.isInteger(perZone) || perZone < 1)
    throw new RangeError(
      `a shard must take at least one worker from each of at least one zone, got ${perZone} workers from each of ${zones.length} zones`,
    );
  for (const workers of zones)
    if (!Number.isInteger(workers) || workers < perZone)
      throw new RangeError(`each zone needs at least ${perZone} workers, got ${workers}`);
}

/**
 * Returns an array whose element j is the number of hands that share exactly j workers with a given hand. O((zones ·
 * perZone)²).
 */
export function overlapCounts(deck: Deck): bigint[] {
  checkDeck(deck);
  const { zones, perZone } = deck;
  let counts = [1n];
  for (const workers of zones) {
    const inZone = Array.from(
      { length: perZone + 1 },
      (_, j) => binomial(perZone, j) * binomial(workers - perZone, perZone - j),
    );
    const sums = new Array<bigint>(counts.length + perZone).fill(0n);
    counts.forEach((count, i) => {
      inZone.forEach((more, j) => {
        sums[i + j]! += count * more;
      });
    });
    counts = sums;
  }
  return counts;
}

/** How many different hands there are. */
export function handCount({ zones, perZone }: Deck): bigint {
  return zones.reduce((product, workers) => product * binomial(workers, perZone), 1n);
}

/**
 * Returns an array whose element j is the probability that two independent hands share exactly j workers.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export function overlapShares(deck: Deck): number[] {
  const all = handCount(deck);
  return overlapCounts(deck).map((count) => shareOf(count, all));
}

export interface BlastRadius {
  /** The fraction of other customers left with fewer than `needed` workers. */
  readonly share: number;
  /** The expected number of affected customers. */
  readonly customers: number;
  /** The probability that at least one customer is affected. */
  readonly any: number;
}

/**
 * Computes the impact on `others` customers when one customer takes down all its workers. Each customer needs `needed`
 * of its workers to stay up. Throws `RangeError` unless 1 ≤ needed ≤ hand size.
 */
export function blastRadius(deck: Deck, others: number, needed: number = 1): BlastRadius {
  const size = deck.zones.length * deck.perZone;
  if (!Number.isInteger(needed) || needed < 1 || needed > size)
    throw new RangeError(`needed must be a whole number from 1 to ${size}, got ${needed}`);
  const hit = overlapCounts(deck)
    .slice(size - needed + 1)
    .reduce((sum, count) => sum + count, 0n);
  const share = shareOf(hit, handCount(deck));
  // Use log1p and expm1, because `share` can be so small that 1 − share rounds to 1.
  return { share, customers: share * others, any: share === 1 ? 1 : -Math.expm1(others * Math.log1p(-share)) };
}

/** Divides two bigints without overflowing a double. */
function shareOf(part: bigint, all: bigint): number {
  const excess = BigInt(Math.max(0, all.toString(2).length - 1_000));
  return Number(part >> excess) / Number(all >> excess);
}
