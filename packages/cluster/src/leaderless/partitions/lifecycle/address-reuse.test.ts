/** Tests clusters whose processes do not all open the same stores. */
import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const orders = (node: DataNode) => node.store('orders', { replicas: 3 });
const cache = (node: DataNode) => node.store('cache', { replicas: 2 });
const KEYS = Array.from({ length: 60 }, (_, at) => `order ${at}`);

async function filled(names: string): Promise<SimApps> {
  const apps = new SimApps(names);
  await apps.untilAllMet();
  for (const name of names) await apps.within(name, async (node) => void orders(node));
  await apps.within('a', (node) => orders(node).setMany(KEYS.map((key) => [key, 1])));
  await apps.world.run({ forMs: 15_000 });
  return apps;
}

test('partitions are assigned for a number of replicas that the planning node does not use', async () => {
  const apps = await filled('abc');
  await apps.within('c', (node) => cache(node).set('rate', 7));
  expect(await apps.within('b', (node) => cache(node).get('rate'))).toBe(7);
});

test.each(['a', 'e'])(
  'a process at the address of the crashed node %s keeps its partitions without opening a store',
  async (name) => {
    const apps = await filled('abcde');
    apps.world.node(name).kill();
    apps.running.delete(name);
    apps.world.node(name).restart();
    await apps.world.run({ forMs: 15_000 });
    await apps.within('c', (node) => node.drain());
    apps.world.node('c').kill();
    apps.world.node('d').kill();
    await apps.world.run({ forMs: 3000 });
    expect(await apps.within('b', (node) => orders(node).getMany(KEYS))).toEqual(KEYS.map(() => 1));
  },
);

test('partitions are assigned for one number of replicas while the planning node waits for more nodes for another', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  await apps.within('a', async (node) => void node.store('orders', { replicas: 5 }));
  await apps.within('b', (node) => cache(node).set('rate', 7));
  expect(await apps.within('a', (node) => cache(node).get('rate'))).toBe(7);
});
