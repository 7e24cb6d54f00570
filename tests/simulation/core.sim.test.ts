/** Simulates the core under every kind of fault, with a few fixed seeds. `core.soak.test.ts` runs many more. */
import { runSeed, type SeedOptions, type SeedResult } from '@quorate/scenarios/core';
import {
  forgetfulVoter,
  holdersSleep,
  largeSnapshotsAreSent,
  leaderSleeps,
  olderCopies,
} from '@quorate/scenarios/mutants';
import { FAULT_FAMILIES } from '@quorate/sim/nemesis';
import { describe, expect, test } from 'vitest';

const options = (seed: string, nodes: number): SeedOptions => ({ seed, nodes, families: FAULT_FAMILIES, seconds: 10 });
const SEEDS: readonly (readonly [string, number])[] = [
  ...['1', '2', '3', '5', '7', '8', '9', '10', '12', '13', '105'].map((seed) => [seed, 3] as const),
  ...['1', '2', '3', '4'].map((seed) => [seed, 5] as const),
];

/** Targeted plans for situations that random runs rarely reach. */
const AIMED = { largeSnapshotsAreSent, forgetfulVoter, olderCopies, leaderSleeps, holdersSleep };

/** Only all seeds together reach every coverage mark. */
const IS_LONG = process.env['QUORATE_TEST_TIER'] === 'long';

describe('a cluster under faults', () => {
  const results: SeedResult[] = [];

  test.each(IS_LONG ? SEEDS : SEEDS.slice(8, 12))('has no violations with seed %s on %s nodes', async (seed, nodes) => {
    const result = await runSeed(options(seed, nodes));
    results.push(result);
    const again = `quorate sim core --seeds 1 --seed ${seed} --nodes ${nodes} --faults all`;
    expect(result.violations, again).toEqual([]);
    expect(result.entries).toBeGreaterThan(20);
  });

  test.each(IS_LONG ? ['1', '2', '3'] : ['1'])('enforces permissions with seed %s', async (seed) => {
    const result = await runSeed({ ...options(seed, 3), scenario: { shape: { users: 3 } } });
    results.push(result);
    expect(result.violations, `quorate sim core --seeds 1 --seed ${seed} --faults all --users 3`).toEqual([]);
  });

  test.each(Object.entries(AIMED))('has no violations in the targeted run %s', async (_, plan) => {
    const result = await runSeed(plan('2'));
    results.push(result);
    expect(result.violations).toEqual([]);
    expect(result.entries).toBeGreaterThan(20);
  });

  if (!IS_LONG) return;

  test.each([
    'leader changed',
    'snapshot installed',
    'large value written',
    'snapshot of several chunks received',
    'entries truncated',
    'repetition answered from the session table',
    'watch resumed after compaction',
    'watch resumed by its reader',
    'lease expired',
    'damaged node started',
    'damaged node repaired',
    'disk replaced by an empty one',
    'disk replaced by an older copy',
    'an older copy of a disk was noticed',
    'node failed',
    'lead handed over',
    'member joins',
    'member removed',
    'permitted by name',
    'refused by name',
    'users: disable',
    'users: delete-user',
  ])('reached the coverage mark: %s', (mark) => {
    const hits = results.reduce((sum, { marks }) => sum + (marks.get(mark) ?? 0), 0);
    expect(hits).toBeGreaterThan(0);
  });
});

describe('the same seed', () => {
  test('gives the same digest in a second run, unlike a different seed', async () => {
    const first = await runSeed(options('7', 3));
    const second = await runSeed(options('7', 3));
    expect(second.digest).toBe(first.digest);
    expect((await runSeed(options('8', 3))).digest).not.toBe(first.digest);
  });
});
