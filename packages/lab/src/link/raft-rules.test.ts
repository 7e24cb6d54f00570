import { mutants } from '@quorate/scenarios/mutants';
import { expect, test } from 'vitest';
import { DEFAULT_LINK } from './lab-link.ts';
import { RULE_NAMES, RULES } from './raft-rules.ts';
import { seedOptionsOf } from './seed-options.ts';

test.each(RULE_NAMES)('the run without %s matches the plan of the mutant of that name', (name) => {
  const { plan, seed } = mutants.find((mutant) => mutant.name === name)!;
  const expected = plan(seed!);
  expect(RULES[name]).toEqual({ seed: Number(seed), seconds: expected.seconds });
  expect(seedOptionsOf({ ...DEFAULT_LINK, seed: seed!, rule: { name, isOut: true } })).toEqual({
    ...expected,
    interventions: [],
    withoutFaults: [],
  });
});
