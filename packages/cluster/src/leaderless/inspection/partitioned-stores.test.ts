import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test('inspecting a store with replicas shows the part that the process has', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void node.store('orders', { replicas: 2 }));
  await apps.world.run({ forMs: 10_000 });
  for (const key of ['1', '2', '3', '4'])
    await apps.within('a', (node) => node.store('orders', { replicas: 2 }).set(key, `order ${key}`));
  const kept = apps.names.map((name) => apps.node(name).ask({ ask: 'keys', store: 'orders' }).keys);
  expect(kept.flat().sort()).toEqual(['1', '1', '2', '2', '3', '3', '4', '4']);
  const [key] = kept[0]!;
  const a = apps.node('a');
  expect(a.ask({ ask: 'key', store: 'orders', key: key! })).toMatchObject({ value: [`order ${key}`] });
  const seen = a.ask({ ask: 'stores' }).find(({ name }) => name === 'orders');
  expect(seen).toMatchObject({ type: 'register', keys: kept[0]!.length });
});

test('a partitioned store without local keys is also reported as partial, so that clients ask the storage nodes', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', async (node) => void node.store('orders', { replicas: 2 }));
  expect(apps.node('a').ask({ ask: 'stores' })[0]).toMatchObject({ name: 'orders', keys: 0, isPart: true });
});
