/** Tests processes that start next to others and stop gracefully, as in a deployment. */
import { describe, expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const ENTRIES = Array.from({ length: 200 }, (_, i): [string, number] => [`key ${i}`, i]);
const KEYS = ENTRIES.map(([key]) => key);

async function met(names: string): Promise<SimApps> {
  const apps = new SimApps(names);
  await apps.untilAllMet();
  return apps;
}

test('writes made just before a stop reach the other processes', async () => {
  const apps = await met('ab');
  await apps.within('a', async (node) => {
    await node.store('names').setMany(ENTRIES);
    await node.stop();
  });
  expect(await apps.within('b', (node) => node.store('names').keys())).toHaveLength(ENTRIES.length);
});

test('a process has the data of the others as soon as it has started', async () => {
  const apps = await met('a');
  await apps.within('a', (node) => node.store('logins', { type: 'expiring' }).setMany(ENTRIES));
  await apps.add('b');
  expect(await apps.within('b', (node) => node.store('logins', { type: 'expiring' }).delete('key 7'))).toBe(true);
});

test('ready() resolves when the last process has joined and its data has arrived', async () => {
  const apps = await met('a');
  const found: number[] = [];
  const wait = async (node: DataNode): Promise<void> => {
    await node.ready({ members: 3 });
    found.push((await node.store('names').keys()).length);
  };
  apps.begin('a', wait);
  await apps.add('b');
  apps.begin('b', wait);
  apps.world.node('c');
  const cut = apps.world.net.partition(['c'], ['a', 'b']);
  await apps.add('c');
  await apps.within('c', (node) => node.store('names').setMany(ENTRIES));
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 20_000 });
  expect(found).toEqual([ENTRIES.length, ENTRIES.length]);
});

describe('a store with replicas', () => {
  const names = (node: DataNode) => node.store('names', { replicas: 3 });
  const filled = async (): Promise<SimApps> => {
    const apps = await met('abc');
    for (const name of apps.names) apps.begin(name, async (node) => names(node));
    await apps.within('a', (node) => names(node).setMany(ENTRIES));
    return apps;
  };

  test('loses nothing when its processes are replaced one by one', async () => {
    const apps = await filled();
    for (const [old, fresh] of ['ad', 'be', 'cf']) {
      await apps.add(fresh!);
      apps.begin(fresh!, async (node) => names(node));
      await apps.within(old!, (node) => node.stop());
    }
    expect(await apps.within('f', (node) => names(node).getMany(KEYS))).toEqual(ENTRIES.map(([, value]) => value));
  });

  test('loses nothing when all its processes are replaced at once', async () => {
    const apps = await filled();
    for (const name of 'def') await apps.add(name);
    for (const name of 'def') apps.begin(name, async (node) => names(node));
    for (const name of 'abc') apps.begin(name, (node) => node.stop());
    const startedMs = apps.world.nowMs;
    await apps.world.run({ until: () => apps.node('f').members.length === 3, forMs: 10_000 });
    expect(apps.world.nowMs - startedMs).toBeLessThan(3000);
    expect(await apps.within('f', (node) => names(node).getMany(KEYS))).toEqual(ENTRIES.map(([, value]) => value));
  });

  test('is drained to a process that has only just started, so that no replica is missing', async () => {
    const apps = await filled();
    await apps.add('d');
    apps.begin('d', async (node) => names(node));
    await apps.within('a', (node) => node.drain());
    expect(new Set(apps.node('a').ring.partitions.map(({ owners }) => owners.length))).toEqual(new Set([3]));
  });

  test('does not delay the stop when all processes stop together', async () => {
    const apps = await filled();
    let stopped = 0;
    for (const name of apps.names) apps.begin(name, (node) => node.stop().then(() => stopped++));
    await apps.world.run({ forMs: 1000 });
    expect(stopped).toBe(3);
  });

  test('stays with its processes when all of them try to drain', async () => {
    const apps = await filled();
    const ends: string[] = [];
    for (const name of apps.names) apps.begin(name, (node) => node.drain().catch(({ message }) => ends.push(message)));
    await apps.world.run({ forMs: 20_000 });
    expect(ends).toEqual(Array(3).fill(expect.stringMatching(/^it takes 2 remaining processes to hold this/)));
    expect(apps.node('a').ring.storageNodes).toHaveLength(3);
  });

  test('accepts a thousand concurrent values for one key, and keeps the last', async () => {
    const apps = await filled();
    const values = Array.from({ length: 1000 }, (_, i) => i);
    await apps.within('b', (node) => Promise.all(values.map((value) => names(node).set('hot', value))));
    expect(await apps.within('c', (node) => names(node).getAll('hot'))).toEqual([999]);
  });

  test('reports how many processes it needs, and cannot be reopened without replicas', async () => {
    const apps = await met('ab');
    await expect(apps.within('a', (node) => names(node).set('ann', 1))).rejects.toThrow(
      '"ann" was not written: its replicas are not assigned yet: with replicas: 3 it takes 2 processes that have called store(…), of which there are 1',
    );
    expect(() => apps.node('a').store('names')).toThrow('store "names" was opened with replicas: 3, not undefined');
  });
});
