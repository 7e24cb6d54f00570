import { newSeeds } from '@quorate-private/tools/seeds';
import { expect, test } from 'vitest';
import { type Bug, runWithCrashes } from './crashes.fixture.ts';

async function runSeeds(seeds: readonly number[], bug?: Bug): Promise<number> {
  let crashes = 0;
  for (const seed of seeds) crashes += await runWithCrashes(BigInt(seed), bug);
  return crashes;
}

test('each event takes effect once, and no waiting run misses one, for new seeds', async () => {
  const seeds = newSeeds(100);
  expect(await runSeeds(seeds)).toBeGreaterThan(seeds.length);
});

test.each<[Bug, string]>([
  ['forgets waits', 'the result of run'],
  ['forgets ids', 'the jobs of key'],
])('the simulation detects a store that %s', async (bug, message) => {
  const seeds = Array.from({ length: 20 }, (_, index) => index + 1);
  await expect(runSeeds(seeds, bug)).rejects.toThrow(message);
});
