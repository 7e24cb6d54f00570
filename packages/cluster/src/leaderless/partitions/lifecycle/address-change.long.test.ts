import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const orders = (node: DataNode, replicas: number = 3) => node.store('orders', { replicas });
const KEYS = Array.from({ length: 100 }, (_, i) => String(i));

/** Restarts the nodes as `names`, each with the disk of the node at the same position in `formerly`. */
async function comeBack(formerly: string, names: string, replicas?: number): Promise<SimApps> {
  const before = new SimApps(formerly, 1n, { onDisk: true });
  await before.untilAllMet();
  for (const name of before.names) await before.within(name, async (node) => void orders(node, replicas));
  await before.within('a', (node) => Promise.all(KEYS.map((key) => orders(node, replicas).set(key, 'paid'))));
  await before.world.run({ forMs: 6000 });

  const apps = new SimApps(names, 2n, { onDisk: true });
  for (const [at, name] of apps.names.entries()) {
    const machine = apps.world.node(name);
    machine.kill();
    machine.putBackDisk(before.world.node(before.names[at]!).disk.copy());
    machine.restart();
  }
  await apps.untilAllMet();
  for (const name of apps.names) apps.begin(name, async (node) => void orders(node, replicas));
  await apps.world.run({ forMs: 15_000 });
  return apps;
}

const readAll = (apps: SimApps) =>
  apps.within(apps.names[0]!, (node) => Promise.all(KEYS.map((key) => orders(node).get(key))));

test.each([
  ['abcde', 'vwxyz'],
  ['abc', 'xab'],
  ['abcdef', 'defabc'],
])('nodes %s that restart with their disks as %s have all copies within seconds', async (formerly, names) => {
  const apps = await comeBack(formerly, names);
  for (const name of names) expect(apps.node(name).figures.partitionsShort).toBe(0);
  expect(await readAll(apps)).toEqual(KEYS.map(() => 'paid'));
});

test.each([
  ['abc', 'xa'],
  ['abcd', 'xab'],
  ['abcd', 'bca'],
  ['abcde', 'xayc'],
])('nodes %s that swap addresses as %s serve all keys without the last node', async (formerly, names) => {
  expect(await readAll(await comeBack(formerly, names))).toEqual(KEYS.map(() => 'paid'));
});

test.each([
  ['abcdef', 'def'],
  ['abcdefg', 'defg'],
])(
  'nodes %s that only inherited the addresses %s never report a key as missing, even after a restart',
  async (formerly, names) => {
    const apps = await comeBack(formerly, names);
    const read = (node: DataNode) => Promise.allSettled(KEYS.map((key) => orders(node).get(key)));
    expect(await apps.within('d', read)).not.toContainEqual({ status: 'fulfilled', value: undefined });
    for (const name of apps.names) {
      apps.world.node(name).kill();
      apps.world.node(name).restart();
    }
    await apps.untilAllMet();
    for (const name of apps.names) apps.begin(name, async (node) => void orders(node));
    await apps.world.run({ forMs: 15_000 });
    expect(await apps.within('d', read)).not.toContainEqual({ status: 'fulfilled', value: undefined });
  },
);

test.each(['bc', 'cb'])('an absent node is waited for, although one of %s has its address', async (names) => {
  const apps = await comeBack('abc', names, 1);
  const read = (node: DataNode) => Promise.allSettled(KEYS.map((key) => orders(node, 1).get(key)));
  expect(await apps.within('b', read)).not.toContainEqual({ status: 'fulfilled', value: undefined });
});

test('empty nodes at the old addresses do not hide the keys of the nodes with the disks', async () => {
  const apps = new SimApps('abc', 2n, { onDisk: true, seeds: [...'defabc'].map((name) => `${name}:7500`) });
  await apps.untilAllMet();
  for (const name of 'abc') await apps.within(name, async (node) => void orders(node));
  await apps.within('a', (node) => Promise.all(KEYS.map((key) => orders(node).set(key, 'paid'))));
  await apps.world.run({ forMs: 6000 });
  for (const [at, name] of [...'abc'].entries()) {
    const machine = apps.world.node(name);
    machine.kill();
    apps.world.node('def'[at]!).putBackDisk(machine.disk.copy());
    machine.putBackDisk(apps.world.node('z').disk.copy());
  }
  for (const name of 'abc') apps.world.node(name).restart();
  for (const name of 'def') await apps.add(name);
  const read = (node: DataNode) => Promise.allSettled(KEYS.map((key) => orders(node).get(key)));
  for (const name of 'defabc')
    expect(await apps.within(name, read)).not.toContainEqual({ status: 'fulfilled', value: undefined });
});
