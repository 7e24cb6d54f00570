import { expect, test } from 'vitest';
import { accountingMutants } from './accounting-mutants.ts';
import { changeOf, runChanged } from './mutant-runner.ts';

const SEEDS = 500;
const PROGRAM = `
const { planOf } = await import('./generated-applications/plan.fixture.ts');
const { tryInSandbox } = await import('./generated-applications/sandbox-host.fixture.ts');
let finding = null;
for (let seed = input.first; finding === null && seed < input.first + input.count; seed++) {
  const [fault] = (await tryInSandbox(planOf(seed))).faults;
  if (fault !== undefined) finding = { seed, fault };
}
console.log(JSON.stringify(finding));
`;

test.each(accountingMutants)('generated applications detect that $name', async (mutant) => {
  const finding = await runChanged(changeOf(mutant), PROGRAM, { first: 1, count: SEEDS });
  expect(finding).toMatchObject({ seed: expect.any(Number) });
  const { seed } = finding as { seed: number };
  expect(await runChanged(undefined, PROGRAM, { first: seed, count: 1 }), 'without the bug').toBeNull();
});
