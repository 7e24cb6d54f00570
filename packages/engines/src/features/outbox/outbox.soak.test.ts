import { test } from 'vitest';
import { judged } from './deliveries.fixture.ts';

test('a thousand seeds: everything arrives, the messages of a key first in their order', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await judged(seed);
});
