import { expect, test } from 'vitest';
import { SimApps } from './apps.fixture.ts';

test('a process that has started before it has all the data says so, until it has', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  await apps.world.run({ forMs: 2000 });
  apps.world.net.degrade({ bytesPerMs: 250 });
  await apps.add('c');
  const state = () => [apps.node('c').isArriving, apps.node('c').figures.keys >= entries.length];
  expect(state()).toEqual([true, false]);
  await apps.world.run({ until: () => !apps.node('c').isArriving, forMs: 300_000 });
  expect(state()).toEqual([false, true]);
});
