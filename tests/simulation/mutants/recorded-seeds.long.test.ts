/**
 * Each mutant must be detected starting from its recorded seed, and the detecting seed must pass on unmodified code.
 */

import { mutants } from '@quorate/scenarios/mutants';
import { describe, expect, test } from 'vitest';
import { changeOf, simulate } from './mutant-runner.ts';

/** Number of consecutive seeds to try, because any code change alters what each seed does. */
const SEEDS = 10;

test('there are twenty-three bugs', () => {
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(23);
});

/** Timeout per mutant, including time spent waiting for CPU. */
const TEST_MS_MAX = 300_000;

// Run concurrently, because the work happens in child processes.
describe.concurrent('the simulation finds', { timeout: TEST_MS_MAX }, () => {
  test.each(mutants)('$name', async (mutant) => {
    const { name, seed, plan, checks } = mutant;
    expect(seed, `no seed is known that finds ${name}`).toBeDefined();
    const plans = Array.from({ length: SEEDS }, (_, nth) => plan(String(Number(seed) + nth)));
    const { seeds, findings } = await simulate(changeOf(mutant), plans);
    const [first] = findings;
    expect(first, `no violation starting from seed ${seed}`).toBeDefined();
    expect(findings.map(({ check }) => check)).toSatisfy((found: string[]) =>
      found.some((check) => checks.includes(check)),
    );
    expect((await simulate(undefined, [plans[seeds - 1]!])).findings).toEqual([]);
  });
});
