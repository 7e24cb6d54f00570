/** Formulas for the sizes and error rates of sketches. */

export interface BloomSize {
  readonly bits: number;
  readonly hashes: number;
}

function expectRate(rate: number): void {
  if (!(rate > 0 && rate < 1)) throw new RangeError(`a false-positive rate must lie between 0 and 1, not ${rate}`);
}

function expectItems(items: number): void {
  if (!(items >= 0 && items <= Number.MAX_SAFE_INTEGER))
    throw new RangeError(`items must be a number from 0 to 2^53 − 1, not ${items}`);
}

/**
 * Returns the smallest Bloom filter that holds `items` at this false-positive rate: m = −n ln p / (ln 2)², k = m/n · ln
 * 2. Bloom 1970; Broder and Mitzenmacher 2004.
 */
export function bloomSize(items: number, falsePositiveRate: number): BloomSize {
  expectItems(items);
  expectRate(falsePositiveRate);
  const hashes = Math.max(1, Math.round(-Math.log2(falsePositiveRate)));
  // k is rounded to an integer, so m must be slightly larger than the formula for the ideal k gives.
  const bits = Math.ceil((-hashes * Math.max(1, items)) / Math.log(1 - falsePositiveRate ** (1 / hashes)));
  return { bits, hashes };
}

/** Returns a Bloom filter's false-positive rate with `items` keys: (1 − e^(−kn/m))^k. */
export function bloomRate({ bits, hashes }: BloomSize, items: number): number {
  return (1 - Math.exp((-hashes * items) / bits)) ** hashes;
}

/**
 * Returns the number of 32-byte blocks for a split-block Bloom filter in a Parquet file, rounded up to a power of two.
 *
 * Parquet allows any number, but Arrow C++, Velox and ClickHouse accept only powers of two. They also reject filters
 * above 128 MiB, so larger results are not rounded.
 */
export function splitBlockBlocks(items: number, falsePositiveRate: number): number {
  const fewest = splitBlockBlocksMin(items, falsePositiveRate);
  return fewest > BLOCKS_READ_MAX ? fewest : 2 ** Math.ceil(Math.log2(fewest));
}

/**
 * Returns the minimum number of blocks for an in-memory split-block Bloom filter (Putze, Sanders and Singler, "Cache-,
 * Hash- and Space-Efficient Bloom Filters", 2007, with eight 32-bit words). It bisects `splitBlockRate`, starting from
 * the theoretical minimum of log₂(1/rate) bits per item.
 */
export function splitBlockBlocksMin(items: number, falsePositiveRate: number): number {
  expectItems(items);
  expectRate(falsePositiveRate);
  let low = Math.floor((items * -Math.log2(falsePositiveRate)) / BLOCK_BITS);
  let high = Math.max(1, 2 * low);
  while (splitBlockRate(high, items) > falsePositiveRate) {
    low = high;
    high *= 2;
    // Beyond the safe integers, the bisection would not terminate.
    if (high > Number.MAX_SAFE_INTEGER)
      throw new RangeError(
        `no split-block filter has a rate of ${falsePositiveRate} for ${items} items; choose a higher rate`,
      );
  }
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (splitBlockRate(middle, items) > falsePositiveRate) low = middle;
    else high = middle;
  }
  return high;
}

const BLOCK_BITS = 256;
/** The largest filter that common Parquet readers accept: 128 MiB, in 32-byte blocks. */
const BLOCKS_READ_MAX = 2 ** 22;

/**
 * Returns a split-block filter's false-positive rate: Σ over i of Poisson(n / blocks; i) · (1 − (1 − 1/32)^i)^8. A
 * block holds i items, each of which sets one bit per word.
 */
export function splitBlockRate(blocks: number, items: number): number {
  const load = items / blocks;
  let rate = 0;
  // Sum only the significant terms around the mode. Use logarithms, because e^(−load) underflows.
  const spread = 12 * Math.sqrt(load) + 30;
  let logFactorial = 0;
  for (let i = 1; i <= load + spread; i++) {
    logFactorial += Math.log(i);
    if (i < load - spread) continue;
    rate += Math.exp(i * Math.log(load) - load - logFactorial) * (1 - (31 / 32) ** i) ** 8;
  }
  return rate;
}

export interface QuotientSize {
  readonly quotientBits: number;
  readonly remainderBits: number;
}

/** The load factor at which a quotient filter doubles. */
export const QUOTIENT_LOAD_MAX: number = 0.8;

/** The remainder bits that fit in slots of one, two and four bytes, besides the three metadata bits. */
const REMAINDERS: readonly number[] = [5, 13, 29];

/**
 * Returns the size of a quotient filter that holds `items` at this false-positive rate without doubling. The remainder
 * uses all bits of its slot, because they cost nothing and allow later growth. Bender et al. 2012.
 */
export function quotientSize(items: number, falsePositiveRate: number): QuotientSize {
  expectItems(items);
  expectRate(falsePositiveRate);
  const quotientBits = Math.max(3, Math.ceil(Math.log2(Math.max(1, items) / QUOTIENT_LOAD_MAX)));
  const fits = (remainderBits: number): boolean =>
    quotientRate({ quotientBits, remainderBits }, items) <= falsePositiveRate;
  const remainderBits = REMAINDERS.find(fits);
  if (remainderBits === undefined)
    throw new RangeError(`a rate of ${falsePositiveRate} takes more than 29 bits of remainder`);
  return { quotientBits, remainderBits };
}

/**
 * Returns a quotient filter's false-positive rate: 1 − e^(−α / 2^r), where α is the load factor (Bender et al., section
 * 3).
 */
export function quotientRate({ quotientBits, remainderBits }: QuotientSize, items: number): number {
  return -Math.expm1(-items / 2 ** (quotientBits + remainderBits));
}

/** Returns the number of counters, 1 / ε, at which Space-Saving errs by at most the fraction ε of the total count. */
export function spaceSavingCounters(errorShare: number): number {
  expectRate(errorShare);
  return Math.ceil(1 / errorShare);
}
