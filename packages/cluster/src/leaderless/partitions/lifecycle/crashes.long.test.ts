import { partitionOf } from '@quorate/patterns/partitioning';
import { expect, test, vi } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { PARTITIONS } from '../placement/ring.ts';

const orders = (node: DataNode) => node.store('orders', { replicas: 3 });
const KEYS = Array.from({ length: 60 }, (_, at) => `order ${at}`);
const ALL = KEYS.map(() => 1);

const open = (apps: SimApps, name: string): Promise<void> => apps.within(name, async (node) => void orders(node));
const read = (apps: SimApps, name: string) => apps.within(name, (node) => orders(node).getMany(KEYS));

async function filled(names: string, options: { onDisk?: boolean; replaceMs?: number } = {}): Promise<SimApps> {
  const apps = new SimApps(names, 1n, options);
  await apps.untilAllMet();
  for (const name of names) await open(apps, name);
  await apps.within(names[0]!, (node) => orders(node).setMany(KEYS.map((key) => [key, 1])));
  await apps.world.run({ forMs: 3000 });
  return apps;
}

async function add(apps: SimApps, name: string, forMs: number): Promise<void> {
  await apps.add(name);
  await open(apps, name);
  await apps.world.run({ forMs });
}

/** In each round, the node is down for a second and up for a moment. */
async function crashLoop(apps: SimApps, name: string, rounds: number): Promise<void> {
  const crashing = apps.world.node(name);
  for (let round = 0; round < rounds; round++) {
    if (crashing.isRunning) crashing.kill();
    apps.running.delete(name);
    await apps.world.run({ forMs: 1000 });
    crashing.restart();
    await apps.world.run({ until: () => apps.running.has(name), forMs: 20_000 });
    await open(apps, name);
    await apps.world.run({ forMs: 300 });
  }
}

const keptBy = (apps: SimApps, name: string): number =>
  apps.node(name).ring.held.filter(({ isWhole }) => isWhole).length;

test('a deployment loses nothing while the planning node is in a crash loop', async () => {
  const apps = await filled('bcd');
  await add(apps, 'a', 300);
  for (const [old, next] of ['be', 'cf', 'dg']) {
    await add(apps, next!, 100);
    apps.begin(old!, (node) => node.stop());
    await crashLoop(apps, 'a', 6);
  }
  expect(await read(apps, 'e')).toEqual(ALL);
});

test('a dead node is replaced while the planning node is in a crash loop', async () => {
  const apps = await filled('bcde', { replaceMs: 5000 });
  await add(apps, 'a', 300);
  apps.world.node('e').kill();
  await crashLoop(apps, 'a', 20);
  expect([...'bcd'].map((name) => keptBy(apps, name))).toEqual([128, 128, 128]);
});

test('a deployment loses nothing after nodes crashed at startup, each at a new address', async () => {
  const apps = await filled('bcd');
  for (const name of 'axyz') {
    await add(apps, name, 300);
    apps.world.node(name).kill();
  }
  for (const [old, next] of ['be', 'cf', 'dg']) {
    await add(apps, next!, 500);
    apps.begin(old!, (node) => node.stop());
    await apps.world.run({ forMs: 8000 });
  }
  expect(await read(apps, 'e')).toEqual(ALL);
});

test('nodes recover from their disks without waiting for nodes that crashed at startup', async () => {
  const apps = await filled('abc', { onDisk: true });
  for (const name of 'wxyz') {
    await add(apps, name, 300);
    apps.world.node(name).kill();
  }
  for (const name of 'ab') await crashLoop(apps, name, 1);
  await apps.world.run({ forMs: 3000 });
  expect(await read(apps, 'c')).toEqual(ALL);
});

test('after half of the nodes died, partitions with a majority of owners get a new replica after a minute', async () => {
  const apps = await filled('abcdef');
  const alive = () => apps.node('a').ring.partitions.map(({ owners }) => owners.filter((owner) => owner < 'd').length);
  const before = alive();
  for (const name of 'def') apps.world.node(name).kill();
  await apps.world.run({ forMs: 90_000 });
  expect(new Set(before)).toContain(1);
  expect(new Set(before)).toContain(2);
  expect(alive()).toEqual(before.map((count) => (count === 2 ? 3 : count)));
});

test('a drain finishes even if the registration of an earlier run arrives during it', async () => {
  const apps = await filled('abcde', { onDisk: true });
  const { world } = apps;
  const before = world.net.partition(['a', 'b', 'c'], ['d', 'e']);
  await apps.within('d', (node) => Promise.allSettled(KEYS.map((key) => orders(node).set(key, 1))));
  await world.run({ forMs: 6000 });
  const after = world.net.partition(['a', 'b', 'c', 'd'], ['e']);
  world.node('d').kill();
  world.node('d').wipeDisk();
  before[Symbol.dispose]();
  await crashLoop(apps, 'd', 1);
  await world.run({ forMs: 2000 });
  let isDrained = false;
  apps.begin('d', async (node) => {
    after[Symbol.dispose]();
    await node.drain();
    isDrained = true;
  });
  await world.run({ forMs: 60_000 });
  expect(isDrained).toBe(true);
  expect(apps.node('a').ring.storageNodes.map(({ name }) => name)).not.toContain('d:7500');
});

test('the planner warns when partitions continue without most owners, which needs an accepted loss', async () => {
  const apps = await filled('abcde', { replaceMs: 5000 });
  const logged = vi.spyOn(apps.world.node('a'), 'logged');
  const warnings = () =>
    logged.mock.calls.filter(([, message]) => message.includes('without a majority of their replicas'));
  for (const name of 'cde') apps.world.node(name).kill();
  await apps.world.run({ forMs: 45_000 });
  expect(warnings()).toEqual([]);
  await apps.within('b', async (node) => node.acceptLoss());
  await apps.world.run({ forMs: 60_000 });
  expect(warnings().at(-1)).toMatchObject(['warn', expect.any(String), { away: 'c:7500,d:7500,e:7500' }]);
  expect(warnings().length).toBeLessThanOrEqual(2);
});

test('a drain that bypassed an unreachable owner finishes when all replicas exist again', async () => {
  const apps = await filled('abcd');
  const cut = apps.world.net.partition(['c'], ['a', 'b', 'd']);
  await apps.world.run({ forMs: 3000 });
  let owners: number[] | undefined;
  apps.begin('a', async (node) => {
    await node.drain();
    owners = node.ring.partitions.map((partition) => partition.owners.length);
  });
  await apps.world.run({ forMs: 2000 });
  cut[Symbol.dispose]();
  await apps.world.run({ until: () => owners !== undefined, forMs: 30_000 });
  expect(new Set(owners)).toEqual(new Set([3]));
});

test('a node that was bypassed in a drain and returns does not plan against another', async () => {
  const apps = await filled('abcdefg');
  // Make the drain take a while.
  for (const name of 'fg') apps.world.node(name).kill();
  apps.begin('e', (node) => node.drain());
  const cut = apps.world.net.partition(['a'], [...'bcde']);
  await apps.world.run({ forMs: 4000 });
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 12_000 });
  expect(Math.max(...apps.node('b').ring.partitions.map(({ epoch }) => epoch))).toBeLessThan(20);
});

test('a stalled drain warns once, and names the unreachable nodes', async () => {
  const apps = await filled('abcde');
  const logged = vi.spyOn(apps.world.node('a'), 'logged');
  for (const name of 'de') apps.world.node(name).kill();
  apps.begin('a', (node) => node.drain());
  await apps.world.run({ forMs: 80_000 });
  const warnings = logged.mock.calls.filter(([, message]) => message.includes('no partition has been handed over'));
  expect(warnings).toMatchObject([['warn', expect.any(String), { away: expect.stringContaining('d:7500') }]]);
});

test('two empty owners that drain do not continue without the third', async () => {
  const apps = await filled('abcde');
  const { owners } = apps.node('a').ring.partitions[partitionOf(KEYS[0]!, PARTITIONS)]!;
  const [knowing, ...blank] = owners.map((owner) => owner[0]!) as [string, ...string[]];
  const others = [...'abcde'].filter((name) => name !== knowing);
  apps.world.net.partition([knowing], others);
  for (const name of blank) apps.world.node(name).kill();
  for (const name of blank) await crashLoop(apps, name, 1);
  await apps.world.run({ forMs: 2000 });
  for (const name of blank) apps.begin(name, (node) => node.drain().catch(() => {}));
  await apps.world.run({ forMs: 12_000 });
  const found = apps.within(others.find((name) => !blank.includes(name))!, (node) => orders(node).get(KEYS[0]!));
  await expect(found).rejects.toMatchObject({ code: 'unavailable' });
});
