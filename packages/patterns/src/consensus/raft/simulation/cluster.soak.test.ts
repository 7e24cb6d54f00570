/** More and longer runs of the simulations in `cluster.prop.test.ts`. Part of `npm run test:long`. */
import { describe, expect, test } from 'vitest';
import { scenarios } from './scenarios.fixture.ts';
import { simulate } from './simulation.fixture.ts';

const SEEDS = 2000;

describe('many long simulations', () => {
  for (const [name, scenario] of Object.entries(scenarios)) {
    test(name, () => {
      const failed: string[] = [];
      for (let seed = 1000; seed < 1000 + SEEDS; seed++) {
        try {
          simulate({ ...scenario, rounds: 2 * scenario.rounds, seed });
        } catch (error) {
          failed.push(`seed ${seed}: ${(error as Error).message}`);
        }
      }
      expect(failed).toEqual([]);
    });
  }
});
