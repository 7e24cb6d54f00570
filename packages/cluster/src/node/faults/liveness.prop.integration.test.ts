import { expect, test } from 'vitest';
import { liveThrough } from './liveness.fixture.ts';

const SEEDS = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));

/** To run one seed: `vitest run liveness.prop.test.ts -t 'seed 7n'`. */
test.each(SEEDS)('seed %s: no call hangs, no watch stalls and nothing leaks after faults heal', async (seed) => {
  expect(await liveThrough(seed, 60)).toEqual([]);
});
