import { test } from 'vitest';
import { runWithCrashes } from './crashes.fixture.ts';

test('the invariants of workflows hold for 1,000 seeds', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await runWithCrashes(seed);
}, 600_000);
