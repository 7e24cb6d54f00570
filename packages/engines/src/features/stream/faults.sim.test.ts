import { seedsOfTier } from '@quorate-private/tools/seeds';
import { expect, test } from 'vitest';
import { type Coverage, runWithFaults } from './faults.fixture.ts';
import type { Bug } from './late-commits.fixture.ts';

const SEEDS = seedsOfTier({ fixed: 6, added: 1000 }).map(BigInt);

test('no event is skipped or reordered, and projections are exact, under faults, seeks and trimming', async () => {
  const total: Coverage = { lateCommits: 0, fenced: 0, seeks: 0, trimmed: 0, conflicts: 0, repeats: 0 };
  for (const seed of SEEDS)
    for (const [name, count] of Object.entries(await runWithFaults(seed))) total[name as keyof Coverage] += count;
  expect(
    Object.entries(total).filter(([, count]) => count === 0),
    'what never happened',
  ).toEqual([]);
}, 600_000);

test.each<[Bug, RegExp]>([
  ['skips-late-commits', /committed events were skipped/],
  ['no-key-lock', /the version that its producer expected/],
  ['no-fence', /each position once|after the last seek|the fence of a seek/],
])('the simulation finds the bug %s', async (bug, finding) => {
  const search = async (): Promise<void> => {
    for (let seed = 1n; seed <= 20n; seed++) await runWithFaults(seed, bug);
  };
  await expect(search()).rejects.toThrow(finding);
});
