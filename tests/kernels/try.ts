import { subjects } from './subjects/index.ts';

/**
 * Runs a kernel's trial with `seeds` consecutive seeds, starting at `first`. Returns the first violation and its seed.
 */
export async function trySeeds(
  family: string,
  kernel: string,
  first: number,
  seeds: number,
): Promise<string | undefined> {
  const trial = subjects[family]?.[kernel];
  if (trial === undefined) throw new RangeError(`unknown kernel "${kernel}" in family "${family}"`);
  for (let seed = first; seed < first + seeds; seed++) {
    try {
      const tried = trial(randomFrom(seed));
      const broken = tried instanceof Promise ? await tried : tried;
      if (broken !== undefined) return `seed ${seed}: ${broken}`;
    } catch (error) {
      return `seed ${seed}: the trial threw ${error instanceof Error ? error.stack : error}`;
    }
  }
  return undefined;
}

/** Creates a seeded Mulberry32 generator of integers below `bound`. */
function randomFrom(seed: number): (bound: number) => number {
  let state = seed >>> 0;
  return (bound) => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * bound);
  };
}
