import { expect, test } from 'vitest';
import { actorsUnderFaults } from './faults.fixture.ts';

test('a thousand seeds: calls, inner calls and subscriptions keep their guarantees', async () => {
  let confirmed = 0;
  for (let seed = 1n; seed <= 1000n; seed++) confirmed += await actorsUnderFaults(seed);
  expect(confirmed).toBeGreaterThan(50_000);
});
