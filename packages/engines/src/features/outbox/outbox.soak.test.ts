import { test } from 'vitest';
import { checkDeliveries } from './deliveries.fixture.ts';

test('1,000 seeds: every message arrives, in order per key', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await checkDeliveries(seed);
});
