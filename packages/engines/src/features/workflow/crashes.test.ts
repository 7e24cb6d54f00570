import { expect, test } from 'vitest';
import { runWithCrashes } from './crashes.fixture.ts';

test('runs have one history, get every signal and finish while workers crash and pause', async () => {
  const totals = { crashes: 0, repeats: 0, timeouts: 0, signals: 0 };
  for (let seed = 1n; seed <= 10n; seed++)
    for (const [event, count] of Object.entries(await runWithCrashes(seed))) totals[event as 'crashes'] += count;
  // A run without faults would pass trivially.
  expect(Object.entries(totals).filter(([, count]) => count === 0)).toEqual([]);
});

test.each([
  ['no fence', 'two histories'],
  ['lost wake-up', 'how the runs have ended'],
] as const)('the simulation finds a store with the bug "%s"', { timeout: 120_000 }, async (bug, symptom) => {
  let error = '';
  for (let seed = 1n; seed <= 400n && !error.includes(symptom); seed++)
    error = await runWithCrashes(seed, bug).then(String, String);
  expect(error).toContain(symptom);
});
