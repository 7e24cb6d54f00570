import { expect, test } from 'vitest';
import { SimApps } from '../../testing/apps.fixture.ts';

test('keys are listed while an owner has just stopped responding', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  for (const name of 'abc') apps.begin(name, (node) => node.store('s', { replicas: 3 }).set(name, 1));
  await apps.world.run({ forMs: 20_000 });
  apps.world.node('c').pause(5000);
  const keys = await apps.within('a', (node) => node.store('s', { replicas: 3 }).keys('', { timeoutMs: 2000 }));
  expect(keys).toEqual(['a', 'b', 'c']);
});
