import { expect, test } from 'vitest';
import { actorsUnderFaults } from './faults.fixture.ts';

test('the simulation finds a store that does not check generations', async () => {
  const sweep = async (): Promise<void> => {
    for (let seed = 1n; seed <= 100n; seed++) await actorsUnderFaults(seed, 'no-generation-check');
  };
  await expect(sweep()).rejects.toThrow(/: (exactly once|linearizability|messages|alarms): /);
});
