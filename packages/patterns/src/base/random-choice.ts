import { assert } from './errors/assert.ts';

/** A function that returns a uniform number in [0, 1), such as `float` of a random stream from `@quorate/env`. */
export type RandomNumber = () => number;

/**
 * Returns 32 uniform bits as an unsigned integer. `random` may return 32-bit integers (signed or unsigned), or
 * fractions below 1 like `Math.random`. Throws `RangeError` if its result is not finite.
 */
export function randomBits(random: RandomNumber): number {
  const drawn = random();
  if (drawn > 0 && drawn < 1) return Math.floor(drawn * 2 ** 32);
  if (!Number.isFinite(drawn)) refuse(drawn);
  return drawn >>> 0;
}

/**
 * Calls `random`, and throws `RangeError` unless the result is in [0, 1). Any other value would yield an out-of-range
 * index or timeout.
 */
export function randomFraction(random: RandomNumber): number {
  const drawn = random();
  if (!(drawn >= 0 && drawn < 1)) refuse(drawn);
  return drawn;
}

/** A uniform integer in [0, bound). `bound` is a positive integer below 2^32. */
export function randomBelow(random: RandomNumber, bound: number): number {
  assert(bound >= 1, 'cannot choose at random from an empty range: bound must be at least 1');
  return Math.floor(randomFraction(random) * bound);
}

function refuse(drawn: number): never {
  throw new RangeError(`random must return a number in [0, 1), not ${drawn}`);
}

/** Up to `count` distinct items, uniformly chosen, in random order. Leaves `items` as it is. O(items.length). */
export function randomSample<T>(random: RandomNumber, items: readonly T[], count: number): T[] {
  const pool = items.slice();
  const taken = Math.min(count, pool.length);
  for (let at = 0; at < taken; at++) {
    const other = at + randomBelow(random, pool.length - at);
    const item = pool[other]!;
    pool[other] = pool[at]!;
    pool[at] = item;
  }
  pool.length = taken;
  return pool;
}
