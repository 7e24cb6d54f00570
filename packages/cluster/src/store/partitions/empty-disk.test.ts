import { expect, test } from 'vitest';
import { SimApps } from '../apps.fixture.ts';
import type { DataNode } from '../data-node.ts';

const orders = (node: DataNode) => node.store('orders', { replicas: 3 });

async function placed(names: string): Promise<SimApps> {
  const apps = new SimApps(names, 1n, { onDisk: true, replaceMs: 10_000 });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void orders(node));
  await apps.world.run({ forMs: 5000 });
  return apps;
}

test('one that is back with an empty disk does not make up for one that is away', async () => {
  const apps = await placed('abc');
  apps.world.node('a').kill();
  await apps.within('c', (node) => orders(node).set('7', 'paid'));
  for (const name of 'bc') apps.world.node(name).kill();
  apps.world.node('b').wipeDisk();
  const start = async (name: string): Promise<void> => {
    apps.world.node(name).restart();
    await apps.world.run({ forMs: 3000 });
    await apps.within(name, async (node) => void orders(node));
  };
  for (const name of 'ab') await start(name);
  await apps.world.run({ forMs: 60_000 });
  const read = () => apps.within('a', (node) => orders(node).get('7'));
  await expect(read()).rejects.toMatchObject({ code: 'unavailable' });
  await start('c');
  await apps.world.run({ forMs: 5000 });
  expect(await read()).toBe('paid');
});

test('those who have all replace one that is away after replaceMs', async () => {
  const apps = await placed('abcd');
  apps.world.node('d').kill();
  await apps.world.run({ forMs: 40_000 });
  expect(apps.node('a').ring.partitions.filter(({ owners }) => owners.includes('d:7500'))).toEqual([]);
});

test('two new ones that come first after all have stopped hide no key from old ones', async () => {
  const apps = await placed('abcde');
  const keys = Array.from({ length: 60 }, (_, at) => `order ${at}`);
  await apps.within('a', (node) =>
    orders(node).setMany(
      keys.map((key) => [key, 1]),
      { copies: 3 },
    ),
  );
  for (const name of apps.names) apps.world.node(name).kill();
  for (const name of 'fg') await apps.add(name);
  for (const name of 'fg') await apps.within(name, async (node) => void orders(node));
  await apps.world.run({ forMs: 5000 });
  for (const name of 'ab') apps.world.node(name).restart();
  await apps.world.run({ forMs: 40_000 });
  const read = (node: DataNode) =>
    Promise.all(
      keys.map((key) =>
        orders(node)
          .get(key)
          .catch(() => 'away'),
      ),
    );
  expect(await apps.within('a', read)).not.toContain(undefined);
});
