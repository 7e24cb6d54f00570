/**
 * Whole groups under faults, from seeds. A failure names its seed; to run only that one:
 *
 *     SEED=123 npx vitest run packages/patterns/src/consensus/raft/simulation/cluster.prop.test.ts
 */
import { describe, expect, test } from 'vitest';
import { scenarios } from './scenarios.fixture.ts';
import { type Simulation, simulate } from './simulation.fixture.ts';

const SEEDS = 60;
describe('the invariants hold under faults, and the group converges afterwards', () => {
  for (const [name, scenario] of Object.entries(scenarios)) {
    test(name, () => {
      for (const seed of seeds()) telling(name, { ...scenario, seed });
    });
  }
});

test('the simulations cover every kind of event', () => {
  const counts = new Map<string, number>();
  const all = Object.values(scenarios);
  for (const [nth, scenario] of [...all, ...all, ...all].entries()) {
    const told = simulate({ ...scenario, seed: 100 + nth });
    for (const [what, times] of told.counts) counts.set(what, (counts.get(what) ?? 0) + times);
  }
  const wanted = 'append-rejected timeout-now read-ready read-response send-snapshot configuration repaired refused';
  for (const what of wanted.split(' ')) expect(counts.get(what), what).toBeGreaterThan(3);
});

function seeds(): number[] {
  const only = process.env['SEED'];
  return only === undefined ? Array.from({ length: SEEDS }, (_, at) => at + 1) : [Number(only)];
}

function telling(name: string, story: Simulation): void {
  try {
    simulate(story);
  } catch (error) {
    throw new Error(`${name}, seed ${story.seed}: ${(error as Error).message}`, { cause: error });
  }
}
