import { test } from 'vitest';
import { judged } from './contest.fixture.ts';

test('a thousand seeds: no former holder writes, and all get their turn again', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await judged(seed);
});
