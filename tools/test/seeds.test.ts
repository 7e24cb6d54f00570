import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { newSeeds, seedsOfTier } from './seeds.ts';

const printed = vi.spyOn(console, 'info').mockImplementation(() => {});

beforeEach(() => {
  for (const name of ['QUORATE_FIRST_SEED', 'QUORATE_SEEDS']) vi.stubEnv(name, undefined);
});
afterEach(() => vi.unstubAllEnvs());

test('each call has new seeds, and prints the variable that repeats them', () => {
  const [earlier, seeds] = [newSeeds(3), newSeeds(3)];
  expect(seeds).not.toEqual(earlier);
  vi.stubEnv('QUORATE_FIRST_SEED', /QUORATE_FIRST_SEED=(\d+)/.exec(printed.mock.lastCall![0])![1]);
  expect(newSeeds(3)).toEqual(seeds);
  vi.stubEnv('QUORATE_SEEDS', '1');
  expect(newSeeds(3)).toEqual([seeds[0]]);
});

test.each(['', '0', 'many'])('the count "%s" is refused, because no seed would be checked', (count) => {
  vi.stubEnv('QUORATE_SEEDS', count);
  expect(() => newSeeds(3)).toThrow('QUORATE_SEEDS must be a positive integer');
});

test.each([
  ['unit', [1, 2]],
  ['long', [1, 2, 70, 71, 72]],
])('the %s tier has the seeds %j', (tier, seeds) => {
  vi.stubEnv('QUORATE_TEST_TIER', tier);
  vi.stubEnv('QUORATE_FIRST_SEED', '70');
  expect(seedsOfTier({ fixed: 2, added: 3 })).toEqual(seeds);
});
