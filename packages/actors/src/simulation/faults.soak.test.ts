import { expect, test } from 'vitest';
import { actorsUnderFaults } from './faults.fixture.ts';

test('a thousand seeds: calls are applied exactly once and linearizably', async () => {
  let confirmed = 0;
  for (let seed = 1n; seed <= 1000n; seed++) confirmed += await actorsUnderFaults(seed);
  expect(confirmed).toBeGreaterThan(50_000);
});
