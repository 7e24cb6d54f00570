import { test } from 'vitest';
import { deploymentsUnderFaults } from './deployments.fixture.ts';

test('the registry and the balancer keep their promises under faults, in 1,000 seeds', async () => {
  for (let seed = 1n; seed <= 1000n; seed++) await deploymentsUnderFaults(seed);
}, 900_000);
