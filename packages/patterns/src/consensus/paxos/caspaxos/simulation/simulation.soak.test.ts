/** More and longer runs of the simulations in `simulation.prop.test.ts`. Part of `npm run test:long`. */
import { expect, test } from 'vitest';
import { simulate } from './simulation.fixture.ts';

const SEEDS = 3_000;

test('many long simulations', () => {
  const failed: string[] = [];
  for (let seed = 1_000; seed < 1_000 + SEEDS; seed++) {
    try {
      simulate({ seed, operations: 60 });
    } catch (error) {
      failed.push(`seed ${seed}: ${(error as Error).message}`);
    }
  }
  expect(failed).toEqual([]);
});
