/** Each bug in the answers that an operator relies on must cost data in one of a few seeds. */
import type { Procedure } from '@quorate/scenarios/operations';
import { describe, expect, test } from 'vitest';
import { changeOf, runChanged } from './mutant-runner.ts';

const SEEDS = 20;
const PROGRAM = `
const { OperationsRun } = await import('@quorate/scenarios/operations');
let found = [];
for (let seed = 1; seed <= input.seeds && found.length === 0; seed++) {
  const { violations } = await new OperationsRun({ seed: String(seed), steps: 1, procedures: input.procedures }).run();
  found = violations.filter(({ check }) => check === input.check);
}
console.log(JSON.stringify(found));
`;

const MUTANTS = [
  {
    name: 'readiness ignores the ranges',
    file: 'cluster/dist/ranges/health.js',
    find: '...this.#readiness(), ',
    replace: '',
    check: 'durability',
    procedures: ['replace disks'] satisfies Procedure[],
  },
  {
    name: 'the advice on stopping a node ignores the ranges',
    file: 'cluster/dist/node/node-health.js',
    find: 'source.lossCost()',
    replace: "source.report().store === 'kv' ? { kind: 'nothing' } : source.lossCost()",
    // A range that has lost its majority never becomes ready again.
    check: 'liveness',
    procedures: ['replace disks'] satisfies Procedure[],
  },
];

describe.concurrent('the simulation of an operator detects that', { timeout: 570_000 }, () => {
  test.each(MUTANTS)('$name', async (mutant) => {
    expect(await runChanged(changeOf(mutant), PROGRAM, { ...mutant, seeds: SEEDS })).not.toEqual([]);
  });
});
