import { expect, test } from 'vitest';
import { actorsUnderFaults, type Bug } from './faults.fixture.ts';

test.each<[Bug, RegExp]>([
  ['no-generation-check', /: (exactly once|linearizability|messages|alarms|inner calls|order|subscriptions): /],
  ['varying-inner-key', /: inner calls: /],
  ['reordering-caller', /: order: /],
  ['deaf-subscriber', /: subscriptions: /],
])('the simulation finds the bug %s', async (bug, violation) => {
  const sweep = async (): Promise<void> => {
    for (let seed = 1n; seed <= 100n; seed++) await actorsUnderFaults(seed, bug);
  };
  await expect(sweep()).rejects.toThrow(violation);
});
