import { describe, expect, test } from 'vitest';
import { type Change, changeOf, runChanged } from '../system/mutants/mutant-runner.ts';
import { type Regression, regressions } from './regressions.ts';

const PROGRAM = `
const { trySeeds } = await import('./dist/kernels/try.js');
console.log(JSON.stringify({ broken: await trySeeds(input.family, input.kernel, 1, 1_000) }));
`;

function changesOf({ also = [], ...fault }: Regression): Change {
  const { url, source } = changeOf(fault);
  const changed = also.reduce((before, { find, replace }) => {
    const parts = before.split(find);
    expect(parts, `expected exactly one occurrence of ${find}`).toHaveLength(2);
    return parts.join(replace);
  }, source);
  return { url, source: changed };
}

describe('the trials detect each reintroduced bug', () => {
  test.each(regressions)('$kernel: $name', async (fault) => {
    const { broken } = (await runChanged(changesOf(fault), PROGRAM, fault)) as { broken?: string };
    expect(broken).toMatch(/^seed \d+: /);
  });
});
