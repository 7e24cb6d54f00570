import { expect, test } from 'vitest';
import { actorsUnderFaults } from './faults.fixture.ts';

test('calls, inner calls and subscriptions keep their guarantees despite crashes, pauses, partitions and lost responses', async () => {
  for (let seed = 1n; seed <= 3n; seed++) expect(await actorsUnderFaults(seed)).toBeGreaterThan(10);
});
