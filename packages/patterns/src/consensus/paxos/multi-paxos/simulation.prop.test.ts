/**
 * Whole groups under faults, from seeds. A failure names its seed; to run only that one:
 *
 *     SEED=123 npx vitest run packages/patterns/src/consensus/paxos/multi-paxos/simulation.prop.test.ts
 */
import { describe, expect, test } from 'vitest';
import type { MultiPaxosRules } from './multi-paxos-rules.ts';
import { type Simulation, type SimulationStats, simulate } from './simulation.fixture.ts';

const SEEDS = 15;
const BROKEN_SEEDS_MAX = 40;

function telling(simulation: Simulation): SimulationStats {
  try {
    return simulate(simulation);
  } catch (error) {
    throw new Error(`seed ${simulation.seed}: ${(error as Error).message}`, { cause: error });
  }
}

test.each([3, 4, 5])('%i replicas agree under faults, and converge afterwards', (members) => {
  const only = process.env['SEED'];
  const seeds = only === undefined ? Array.from({ length: SEEDS }, (_, at) => at + 1) : [Number(only)];
  const sums: Record<string, number> = {};
  for (const seed of seeds)
    for (const [what, count] of Object.entries(telling({ seed, members }))) sums[what] = (sums[what] ?? 0) + count;
  if (only !== undefined) return;
  // Check that the simulations cover every kind of event.
  for (const what of ['chosen', 'done', 'lost', 'refused', 'leaders', 'crashes', 'snapshots'])
    expect(sums[what], what).toBeGreaterThan(SEEDS / 2);
});

const broken: readonly (readonly [what: string, rules: Partial<MultiPaxosRules>])[] = [
  ['a new leader that ignores what was accepted', { binding: () => undefined }],
  ['a new leader that proposes where others know what is chosen', { firstOpen: () => 1 }],
  ['a replica that assumes that its accepted value is the chosen one', { isWhatIsChosen: () => true }],
];

describe('the checks detect', () => {
  for (const [what, rules] of broken)
    test(what, () => {
      expect(firstWrong(rules)).toMatch(/^seed/);
    });
});

function firstWrong(rules: Partial<MultiPaxosRules>): string {
  for (let seed = 1; seed <= BROKEN_SEEDS_MAX; seed++) {
    try {
      simulate({ seed, rules });
    } catch (error) {
      return `seed ${seed}: ${(error as Error).name}: ${(error as Error).message}`;
    }
  }
  return `nothing in ${BROKEN_SEEDS_MAX} seeds`;
}
