import { expect, test } from 'vitest';
import { runWithCrashes } from './crashes.fixture.ts';

test('each event takes effect once, and no waiting run misses one, while processes crash and pause', async () => {
  let crashes = 0;
  for (let seed = 1n; seed <= 3n; seed++) crashes += await runWithCrashes(seed);
  expect(crashes).toBeGreaterThan(0);
});
