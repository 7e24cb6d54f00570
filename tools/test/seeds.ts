/** The seeds of generated tests. CONTRIBUTING.md says how to repeat a run. */
import { randomInt } from 'node:crypto';

/** Keeps the last seed of a run below 2 ** 31, because some generators have only 32 bits of state. */
const FIRST_SEED_MAX = 2 ** 30;

function integerFrom(variable: string): number | undefined {
  const text = process.env[variable];
  if (text === undefined) return undefined;
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new RangeError(`${variable} must be a positive integer, not "${text}"`);
  return Number(text);
}

const seedsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, index) => first + index);

/**
 * Returns `count` consecutive seeds from a random start, and prints how to repeat them. `QUORATE_FIRST_SEED` sets the
 * start, and `QUORATE_SEEDS` the count.
 */
export function newSeeds(count: number): number[] {
  const first = integerFrom('QUORATE_FIRST_SEED') ?? randomInt(1, FIRST_SEED_MAX);
  const seeds = seedsFrom(first, integerFrom('QUORATE_SEEDS') ?? count);
  console.info(`Seeds ${first} to ${seeds.at(-1)}. To repeat them, set QUORATE_FIRST_SEED=${first}.`);
  return seeds;
}

/** Returns the seeds 1 to `fixed`. The long tier adds `added` new ones. */
export function seedsOfTier({ fixed, added }: { readonly fixed: number; readonly added: number }): number[] {
  return [...seedsFrom(1, fixed), ...(process.env['QUORATE_TEST_TIER'] === 'long' ? newSeeds(added) : [])];
}
