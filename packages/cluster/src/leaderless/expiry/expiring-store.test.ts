import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const sessions = (node: DataNode) => node.store('sessions', { type: 'expiring' });

test('a value is visible in all processes until it expires, and then in none', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  await apps.within('a', (node) => sessions(node).set('ann', { cart: ['tea'] }, { ttlMs: 1000 }));
  await apps.within('a', (node) => sessions(node).set('ben', 7));
  await apps.world.run({ forMs: 500 });
  expect(await apps.within('c', (node) => sessions(node).get('ann'))).toEqual({ cart: ['tea'] });
  await apps.world.run({ forMs: 600 });
  for (const name of apps.names) {
    expect(await apps.within(name, (node) => sessions(node).get('ann'))).toBeUndefined();
    expect(await apps.within(name, (node) => sessions(node).keys())).toEqual(['ben']);
  }
});

test('the keys metric counts keys, not the records that they share', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', (node) => sessions(node).setMany(Array.from({ length: 3000 }, (_, at) => [`user ${at}`, 1])));
  expect(apps.node('a').figures.keys).toBe(3000);
  // The size is up to date even without a peer to compare with.
  expect(apps.node('a').figures.bytes).toBeGreaterThan(3000 * 'user 1'.length);
});

test('a touch neither undoes a concurrent set nor revives a concurrently deleted value', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  for (const key of ['ann', 'ben']) await apps.within('a', (node) => sessions(node).set(key, 1, { ttlMs: 100_000 }));
  await apps.world.run({ forMs: 100 });
  const cut = apps.world.net.partition(['a'], ['b']);
  await apps.within('a', (node) => sessions(node).set('ann', 2, { ttlMs: 100_000 }));
  await apps.within('a', (node) => sessions(node).delete('ben'));
  await apps.world.run({ forMs: 1000 });
  for (const key of ['ann', 'ben'])
    expect(await apps.within('b', (node) => sessions(node).touch(key, { ttlMs: 200_000 }))).toBe(true);
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 120_000 });
  for (const name of apps.names) {
    expect(await apps.within(name, (node) => sessions(node).get('ann'))).toBe(2);
    expect(await apps.within(name, (node) => sessions(node).get('ben'))).toBeUndefined();
    expect(await apps.within(name, (node) => sessions(node).touch('ben', { ttlMs: 1 }))).toBe(false);
  }
});

test.each(['cut off', 'paused', 'asleep'])(
  'a process that was %s does not remove values that were touched meanwhile',
  async (how) => {
    const apps = new SimApps('ab');
    await apps.untilAllMet();
    const keys = Array.from({ length: 300 }, (_, at) => `user ${at}`);
    await apps.within('b', async (node) => void sessions(node));
    await apps.within('a', (node) =>
      sessions(node).setMany(
        keys.map((key) => [key, 1]),
        { ttlMs: 8000, copies: 2 },
      ),
    );
    const cut = how === 'cut off' ? apps.world.net.partition(['a'], ['b']) : undefined;
    if (how === 'paused') apps.world.node('b').pause(100_000);
    if (how === 'asleep') apps.world.node('b').suspend(100_000);
    await apps.world.run({ forMs: 4000 });
    await apps.within('a', (node) => Promise.all(keys.map((key) => sessions(node).touch(key, { ttlMs: 3_600_000 }))));
    await apps.world.run({ forMs: 96_000 });
    cut?.[Symbol.dispose]();
    await apps.world.run({ forMs: 120_000 });
    for (const name of apps.names) expect(await apps.within(name, (node) => sessions(node).keys())).toHaveLength(300);
  },
);

test.each(['b', 'bc'])(
  'processes that start first with outdated disks do not remove touched values: %s',
  async (first) => {
    const apps = new SimApps(`a${first}`, 1n, { onDisk: true });
    await apps.untilAllMet();
    await apps.within('a', (node) => sessions(node).set('ann', 1, { ttlMs: 8000, copies: 2 }));
    for (const name of first) apps.world.node(name).kill();
    await apps.within('a', (node) => sessions(node).touch('ann', { ttlMs: 7_200_000 }));
    const cut = apps.world.net.partition(['a'], [...first]);
    await apps.world.run({ forMs: 20 * 60_000 });
    for (const name of first) apps.world.node(name).restart();
    await apps.world.run({ forMs: 5000 });
    expect(await apps.within('b', (node) => sessions(node).get('ann'))).toBeUndefined();
    await apps.world.run({ forMs: 120_000 });
    cut[Symbol.dispose]();
    await apps.world.run({ forMs: 120_000 });
    expect(await apps.within('b', (node) => sessions(node).get('ann'))).toBe(1);
  },
);

test('a new process that received outdated data does not remove touched values', async () => {
  const apps = new SimApps('ab', 1n, { onDisk: true });
  await apps.untilAllMet();
  await apps.within('a', (node) => sessions(node).set('ann', 1, { ttlMs: 8000, copies: 2 }));
  apps.world.node('b').kill();
  await apps.within('a', (node) => sessions(node).touch('ann', { ttlMs: 7_200_000 }));
  apps.world.node('a').kill();
  apps.world.node('b').restart();
  await apps.add('c');
  await apps.within('c', async (node) => void sessions(node));
  await apps.world.run({ forMs: 180_000 });
  apps.world.node('a').restart();
  await apps.world.run({ forMs: 30_000 });
  expect(await apps.within('c', (node) => sessions(node).get('ann'))).toBe(1);
});

test('a program that only runs alone and briefly removes values that expired a week ago', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  await apps.within('a', (node) => sessions(node).set('ann', 1, { ttlMs: 60_000 }));
  apps.world.node('a').kill();
  await apps.world.run({ forMs: 8 * 86_400_000 });
  apps.world.node('a').restart();
  await apps.world.run({ forMs: 1000 });
  await apps.within('a', async (node) => void sessions(node));
  expect(apps.node('a').figures.keys).toBe(1);
  await apps.world.run({ forMs: 120_000 });
  expect(apps.node('a').figures.keys).toBe(0);
});

test('a dead peer delays the removal of expired values only for a limited time', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  await apps.within('a', (node) => sessions(node).set('ann', 1, { ttlMs: 8000 }));
  apps.world.net.partition(['a'], ['b']);
  await apps.world.run({ forMs: 17 * 60_000 });
  expect(apps.node('a').cells('sessions').names).toEqual([]);
});

test('expired values are removed from memory in every process', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const text = 'x'.repeat(100_000);
  await apps.within('a', (node) => sessions(node).set('ann', text, { ttlMs: 1000 }));
  await apps.world.run({ forMs: 100 });
  const held = (node: DataNode) => node.cells('sessions').names.length;
  expect(apps.names.map((name) => held(apps.node(name)))).toEqual([1, 1]);
  await apps.world.run({ forMs: 65_000 });
  expect(apps.names.map((name) => held(apps.node(name)))).toEqual([0, 0]);
});

test('an invalid ttlMs is rejected', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  for (const ttlMs of [0, -1, Number.NaN, Number.POSITIVE_INFINITY])
    await expect(apps.within('a', (node) => sessions(node).set('ann', 1, { ttlMs }))).rejects.toThrow(
      'ttlMs must be a number of milliseconds above 0',
    );
});

const spread = (node: DataNode) => node.store('tickets', { type: 'expiring', replicas: 2 });

test('with replicas, values expire and can be touched, deleted and listed', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void spread(node));
  const get = (name: string, key: string) => apps.within(name, (node) => spread(node).get(key));
  for (const key of ['ann', 'ben', 'cem', 'dan'])
    await apps.within('a', (node) => spread(node).set(key, { of: key }, { ttlMs: 20_000 }));
  await apps.within('b', (node) => spread(node).set('eve', 7));
  expect(await apps.within('b', (node) => spread(node).touch('ben', { ttlMs: 300_000 }))).toBe(true);
  expect(await apps.within('c', (node) => spread(node).delete('cem'))).toBe(true);
  expect(await apps.within('b', (node) => spread(node).delete('cem'))).toBe(false);
  expect(await get('c', 'ann')).toEqual({ of: 'ann' });
  expect(await apps.within('c', (node) => spread(node).keys())).toEqual(['ann', 'ben', 'dan', 'eve']);
  await apps.world.run({ forMs: 20_000 });
  for (const name of apps.names) {
    expect(await get(name, 'ann')).toBeUndefined();
    expect(await apps.within(name, (node) => spread(node).touch('ann', { ttlMs: 1000 }))).toBe(false);
    expect(await get(name, 'ben')).toEqual({ of: 'ben' });
    expect(await apps.within(name, (node) => spread(node).keys())).toEqual(['ben', 'eve']);
  }
});

test('with replicas, expired values are removed from memory and touched ones are kept', async () => {
  const apps = new SimApps('abc', 1n, { onDisk: true });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void spread(node));
  for (let i = 0; i < 20; i++) await apps.within('a', (node) => spread(node).set(`key ${i}`, i, { ttlMs: 5000 }));
  await apps.within('b', (node) => spread(node).touch('key 7', { ttlMs: 200_000 }));
  const held = (name: string): number =>
    [...apps.disks.get(name)!.shares].reduce((sum, { records }) => sum + records.namespace('tickets', 'cells').held, 0);
  const sum = (): number => apps.names.reduce((all, name) => all + held(name), 0);
  expect(sum()).toBe(40);
  await apps.world.run({ forMs: 90_000 });
  expect(sum()).toBe(2);
  expect(await apps.within('c', (node) => spread(node).get('key 7'))).toBe(7);
});

test('every connected process sees a set or delete as soon as it resolves', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const counts = (): number[] => apps.names.map((name) => apps.node(name).figures.keys);
  await apps.within('a', (node) => sessions(node).set('ann', 1));
  expect(counts()).toEqual([1, 1, 1]);
  await apps.within('a', (node) => sessions(node).delete('ann'));
  expect(counts()).toEqual([0, 0, 0]);
  await apps.within('a', (node) => sessions(node).set('ben', 1, { waitForPeers: false }));
  expect(counts()).toEqual([1, 0, 0]);
});

test('a process that does not respond delays one write, and fails none', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  using _cut = apps.world.net.partition(['a', 'b'], ['c']);
  const timeOfSet = async (): Promise<number> => {
    const since = apps.world.nowMs;
    await apps.within('a', (node) => sessions(node).set('ann', 1, { timeoutMs: 500 }));
    return apps.world.nowMs - since;
  };
  expect(await timeOfSet()).toBeGreaterThanOrEqual(500);
  expect(await timeOfSet()).toBeLessThan(100);
});
