import { expect, test } from 'vitest';
import { type Bug, runWithCrashes } from './crashes.fixture.ts';

async function runSeeds(count: bigint, bug?: Bug): Promise<number> {
  let crashes = 0;
  for (let seed = 1n; seed <= count; seed++) crashes += await runWithCrashes(seed, bug);
  return crashes;
}

test('each event takes effect once, and no waiting run misses one, for 100 seeds', async () => {
  expect(await runSeeds(100n)).toBeGreaterThan(100);
});

test.each<[Bug, string]>([
  ['forgets waits', 'the result of run'],
  ['forgets ids', 'the jobs of key'],
])('the simulation detects a store that %s', (bug, message) => expect(runSeeds(20n, bug)).rejects.toThrow(message));
