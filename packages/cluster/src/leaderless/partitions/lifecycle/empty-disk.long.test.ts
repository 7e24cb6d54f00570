import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const orders = (node: DataNode) => node.store('orders', { replicas: 3 });

async function placed(names: string): Promise<SimApps> {
  const apps = new SimApps(names, 1n, { onDisk: true, replaceMs: 10_000 });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void orders(node));
  await apps.world.run({ forMs: 5000 });
  return apps;
}

test('an owner that restarts with an empty disk does not count towards replacing an absent one', async () => {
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

test.each([1000, 10_000])('once a node that was stopped for %i ms is ready, the next one can stop', async (awayMs) => {
  const apps = await placed('abc');
  const keys = Array.from({ length: 40 }, (_, at) => `order ${at}`);
  await apps.within('a', (node) => orders(node).setMany(keys.map((key) => [key, 1])));
  await apps.world.settle(apps.world.node('a').stop());
  await apps.world.run({ forMs: awayMs });
  apps.world.node('a').restart();
  await apps.world.run({ forMs: 500 });
  await apps.within('a', async (node) => {
    orders(node);
    await node.ready({ members: 3 });
  });
  expect(apps.node('a').ring.partitions.filter(({ owners }) => owners.length < 3)).toEqual([]);
  await apps.world.settle(apps.world.node('b').stop());
  expect(await apps.within('c', (node) => orders(node).getMany(keys))).toEqual(keys.map(() => 1));
});

test.each([
  ['abc', 'c'],
  ['abce', 'c'],
  ['abc', undefined],
])(
  'a node that joins %s is ready when it has its share and no replica is missing (killed before: %s)',
  async (names, killed) => {
    const apps = await placed(names);
    if (killed !== undefined) apps.world.node(killed).kill();
    await apps.add('d');
    await apps.within('d', async (node) => {
      orders(node);
      await node.ready({ members: 3, timeoutMs: 120_000 });
    });
    const { partitions } = apps.node('d').ring;
    const kept = apps.node('d').figures.partitions;
    expect(partitions.filter(({ owners }) => owners.length < 3 || owners.includes(`${killed}:7500`))).toEqual([]);
    await apps.world.run({ forMs: 120_000 });
    expect(kept).toBeGreaterThanOrEqual(Math.max(96, apps.node('d').figures.partitions));
  },
);

test('nodes that join together are ready when each has its whole share', async () => {
  const apps = await placed('abc');
  for (const name of 'def') await apps.add(name);
  const kept: number[] = [];
  for (const name of 'def')
    apps.begin(name, async (node) => {
      orders(node);
      await node.ready({ members: 6 });
      kept.push(node.figures.partitions);
    });
  await apps.world.run({ forMs: 29_000 });
  expect(kept).toEqual([64, 64, 64]);
});

test('up-to-date owners replace an absent one after replaceMs', async () => {
  const apps = await placed('abcd');
  apps.world.node('d').kill();
  await apps.world.run({ forMs: 40_000 });
  expect(apps.node('a').ring.partitions.filter(({ owners }) => owners.includes('d:7500'))).toEqual([]);
});

test('two new nodes that start first after a full outage hide no keys from the old ones', async () => {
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
