import { test } from 'vitest';
import { ordered } from './orders.fixture.ts';

test('a thousand seeds: each saga is carried out once, or undone', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await ordered(seed);
});
