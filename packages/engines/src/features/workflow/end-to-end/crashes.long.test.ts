import { expect, test } from 'vitest';
import { runWithCrashes } from './crashes.fixture.ts';

test.each([
  ['no fence', 'two histories'],
  ['lost wake-up', 'how the runs have ended'],
] as const)('the simulation finds a store with the bug "%s"', { timeout: 120_000 }, async (bug, symptom) => {
  let error = '';
  for (let seed = 1n; seed <= 400n && !error.includes(symptom); seed++)
    error = await runWithCrashes(seed, bug).then(String, String);
  expect(error).toContain(symptom);
});
