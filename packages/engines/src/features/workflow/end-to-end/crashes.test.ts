import { expect, test } from 'vitest';
import { runWithCrashes } from './crashes.fixture.ts';

test('runs have one history, get every signal and finish while workers crash and pause', async () => {
  const totals = { crashes: 0, repeats: 0, timeouts: 0, signals: 0 };
  for (let seed = 1n; seed <= 10n; seed++)
    for (const [event, count] of Object.entries(await runWithCrashes(seed))) totals[event as 'crashes'] += count;
  // A run without faults would pass trivially.
  expect(Object.entries(totals).filter(([, count]) => count === 0)).toEqual([]);
});
