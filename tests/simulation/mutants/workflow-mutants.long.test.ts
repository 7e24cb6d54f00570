/** Each bug in workflows must make one of a few hundred generated programs disagree with the model. */
import { expect, test } from 'vitest';
import { changeOf, runChanged } from './mutant-runner.ts';
import { workflowMutants } from './workflow-mutants.ts';

const SEEDS = 300;
const PROGRAM = `
const { findDisagreement, seedsFrom } = await import('../packages/engines/src/features/workflow/generated/check.fixture.ts');
console.log(JSON.stringify((await findDisagreement(seedsFrom(input.first, input.count), [input.way])) ?? null));
`;

test.each(workflowMutants)('generated workflows detect that $name', async (mutant) => {
  const { way } = mutant;
  const finding = await runChanged(changeOf(mutant), PROGRAM, { way, first: 1, count: SEEDS });
  expect(finding).toMatchObject({ way, seed: expect.any(Number) });
  const { seed } = finding as { seed: number };
  expect(await runChanged(undefined, PROGRAM, { way, first: seed, count: 1 }), 'without the bug').toBeNull();
});
