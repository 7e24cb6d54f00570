import { describe, expect, test } from 'vitest';
import { changeOf, runChanged } from '../simulation/mutants/mutant-runner.ts';
import { regressions } from './regressions.ts';

const PROGRAM = `
const { trySeeds } = await import('./kernels/try.ts');
console.log(JSON.stringify({ broken: await trySeeds(input.family, input.kernel, 1, 1_000) }));
`;

describe('the trials detect each reintroduced bug', () => {
  test.each(regressions)('$kernel: $name', async (fault) => {
    const { broken } = (await runChanged(changeOf(fault), PROGRAM, fault)) as { broken?: string };
    expect(broken).toMatch(/^seed \d+: /);
  });
});
