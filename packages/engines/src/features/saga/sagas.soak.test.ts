import { test } from 'vitest';
import { ordered } from './orders.fixture.ts';

test('1,000 seeds: each saga completes once or is compensated', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await ordered(seed);
});
