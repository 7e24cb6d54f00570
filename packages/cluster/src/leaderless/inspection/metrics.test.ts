import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const sum = (apps: SimApps, figure: 'partitionsLent' | 'keysGiven' | 'partitionDifferences'): number =>
  apps.names.reduce((all, name) => all + apps.node(name).figures[figure], 0);

test('hints and their handoff are counted', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3, sloppy: true });
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 5000 });
  expect(apps.names.map((name) => apps.node(name).figures.partitions)).toEqual([96, 96, 96, 96]);
  expect(sum(apps, 'partitionsLent')).toBe(0);
  expect(apps.node('a').figures.partitionsShort).toBe(0);
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd']);
  await apps.world.run({ forMs: 15_000 });
  expect(apps.node('a').figures.partitionsShort).toBe(128);
  for (let i = 0; i < 10; i++) await apps.within('a', (node) => carts(node).add(`user ${i}`, 'tea'));
  expect(sum(apps, 'partitionsLent')).toBeGreaterThan(0);
  const before = sum(apps, 'partitionDifferences');
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 30_000 });
  expect(sum(apps, 'partitionsLent')).toBe(0);
  expect(sum(apps, 'keysGiven')).toBeGreaterThan(0);
  expect(sum(apps, 'partitionDifferences')).toBeGreaterThan(before);
  expect(apps.node('a').figures).toMatchObject({ partitionsMoving: 0, partitionsShort: 0 });
});

test('a storage node that restarts empty counts as a replica only after it has caught up', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const files = (node: DataNode) => node.store('files', { replicas: 3 });
  for (const name of apps.names) await apps.within(name, async (node) => void files(node));
  await apps.world.run({ forMs: 5000 });
  const entries = Array.from({ length: 500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => files(node).setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 100 });
  apps.world.node('c').kill();
  apps.world.node('c').restart();
  await apps.world.run({ forMs: 4000 });
  await apps.within('c', async (node) => void files(node));
  expect(apps.node('a').figures).toMatchObject({ members: 3, partitionsShort: 128 });
  await apps.world.run({ forMs: 120_000 });
  expect(apps.names.map((name) => apps.node(name).figures.partitionsShort)).toEqual([0, 0, 0]);
});

test('a storage node with a failed disk does not count itself as a replica, and cannot drain', async () => {
  const apps = new SimApps('abc', 1n, { onDisk: true });
  await apps.untilAllMet();
  const files = (node: DataNode) => node.store('files', { replicas: 3 });
  for (const name of apps.names) await apps.within(name, async (node) => void files(node));
  await apps.world.run({ forMs: 10_000 });
  expect(apps.node('c').figures.partitionsShort).toBe(0);
  const { disk } = apps.world.node('c');
  disk.capacityBytes = disk.usedBytes;
  await apps.within('a', (node) => files(node).set('large', 'x'.repeat(2_000_000)));
  await apps.within('c', (node) => node.fatal);
  expect(apps.node('c').figures.partitionsShort).toBe(128);
  expect(await apps.within('c', (node) => node.drain().catch(String))).toMatch('its disk has failed');
});

test('read repairs and siblings are counted', async () => {
  const apps = new SimApps('abc', 1n, { compareMs: 100_000 });
  await apps.untilAllMet();
  const names = (node: DataNode) => node.store('names', { replicas: 3 });
  for (const name of apps.names) await apps.within(name, async (node) => void names(node));
  await apps.world.run({ forMs: 5000 });
  const cut = apps.world.net.partition(['a', 'b'], ['c']);
  for (const name of ['a', 'c']) await apps.within(name, (node) => node.store('titles').set('ann', `by ${name}`));
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 10_000 });
  // Too short to close the connection, which would trigger anti-entropy.
  const brief = apps.world.net.partition(['a'], ['c']);
  await apps.within('a', (node) => names(node).set('ann', 'Ann'));
  expect(await apps.within('c', (node) => names(node).get('ann'))).toBe('Ann');
  brief[Symbol.dispose]();
  await apps.world.run({ forMs: 120_000 });
  expect(apps.node('c').figures).toMatchObject({ repairs: 1, siblings: 1 });
});
