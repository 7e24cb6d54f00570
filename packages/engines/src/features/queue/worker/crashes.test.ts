import { expect, test } from 'vitest';
import { runWithCrashes } from './crashes.fixture.ts';

test('no job is lost, keys keep their order and completion is fenced while workers crash and stall', async () => {
  let expired = 0;
  for (let seed = 1n; seed <= 6n; seed++) expired += await runWithCrashes(seed);
  // A run without faults would pass trivially.
  expect(expired).toBeGreaterThan(20);
});
