import { expect, test, vi } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test('a process that has a store with another type is not a drain target, and warns once', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  using warn = await apps.world.settle(apps.world.node('b').call(async ({ log }) => vi.spyOn(log, 'warn')));
  await apps.within('b', async (node) => void node.store('carts', { type: 'set' }));
  for (const key of 'xyz') await apps.within('a', (node) => node.store('carts').set(key, 1));
  await expect(apps.within('a', (node) => node.drain())).rejects.toThrow('have a store with another type');
  expect(warn.mock.calls.filter(([said]) => said === 'a replicated change was rejected')).toHaveLength(1);
});
