/** Each bug in the answers that an operator relies on must cost data in one of a few seeds. */
import { describe, expect, test } from 'vitest';
import { changeOf, runChanged } from './mutant-runner.ts';
import { operationsMutants } from './operations-mutants.ts';

const SEEDS = 20;
/** Runs without procedures are much shorter. */
const SEEDS_WITHOUT_PROCEDURES = 500;
const PROGRAM = `
const { OperationsRun } = await import('@quorate/scenarios/operations');
let found = [];
for (let seed = 1; seed <= input.seeds && found.length === 0; seed++) {
  const { procedures } = input;
  const { violations } = await new OperationsRun({ seed: String(seed), steps: Math.min(1, procedures.length), procedures }).run();
  found = violations.filter(({ check }) => check === input.check);
}
console.log(JSON.stringify(found));
`;

describe.concurrent('the simulation of an operator detects that', { timeout: 570_000 }, () => {
  test.each(operationsMutants)('$name', async (mutant) => {
    const seeds = mutant.procedures.length > 0 ? SEEDS : SEEDS_WITHOUT_PROCEDURES;
    expect(await runChanged(changeOf(mutant), PROGRAM, { ...mutant, seeds })).not.toEqual([]);
  });
});
