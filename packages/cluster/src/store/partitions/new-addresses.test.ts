import { expect, test } from 'vitest';
import { SimApps } from '../apps.fixture.ts';
import type { DataNode } from '../data-node.ts';

const orders = (node: DataNode) => node.store('orders', { replicas: 3 });

test('processes that all come back with their disks at other addresses have all copies within seconds', async () => {
  const before = new SimApps('abcde', 1n, { onDisk: true });
  await before.untilAllMet();
  for (const name of before.names) await before.within(name, async (node) => void orders(node));
  await before.within('a', (node) => orders(node).set('7', 'paid'));
  await before.world.run({ forMs: 6000 });

  const apps = new SimApps('vwxyz', 1n, { onDisk: true });
  for (const [at, name] of apps.names.entries()) {
    const machine = apps.world.node(name);
    machine.kill();
    machine.putBackDisk(before.world.node(before.names[at]!).disk.copy());
    machine.restart();
  }
  await apps.untilAllMet();
  for (const name of apps.names) apps.begin(name, async (node) => void orders(node));
  await apps.world.run({ forMs: 15_000 });
  expect(apps.names.map((name) => apps.node(name).figures.partitionsShort)).toEqual([0, 0, 0, 0, 0]);
  expect(await apps.within('v', (node) => orders(node).get('7'))).toBe('paid');
});
