import { test } from 'vitest';
import { judged } from './contest.fixture.ts';

test('with a thousand seeds, no former holder writes and every process recovers', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await judged(seed);
});
