import { expect, test } from 'vitest';
import { SimApps } from './apps.fixture.ts';

test('a process that has stood still is behind until it has what was written meanwhile, and the others are not', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  apps.world.node('c').pause(16_000);
  await apps.world.run({ forMs: 10_000 });
  await apps.within('a', (node) => node.store('s').set('k', 1));
  await apps.world.run({ forMs: 6000 });
  const behind = () => apps.names.filter((name) => apps.node(name).isBehind);
  expect(behind()).toEqual(['c']);
  await apps.world.run({ until: () => behind().length === 0, forMs: 10_000 });
  expect([behind(), await apps.within('c', async (node) => node.store('s').get('k'))]).toEqual([[], 1]);
});
