import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3, sloppy: true });
const keys = Array.from({ length: 40 }, (_, at) => `user ${at + 10}`);
const add = (some: readonly string[]) => (node: DataNode) =>
  Promise.all(some.map((key) => carts(node).add(key, 'tea', { timeoutMs: 20_000 })));

async function five(): Promise<SimApps> {
  const apps = new SimApps('abcde');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 10_000 });
  return apps;
}

test('where owners and those who stand in are all slow, a write waits for them', async () => {
  const apps = await five();
  for (const name of 'bcde') apps.world.node(name).pause(1500);
  await apps.within('a', add(keys.slice(0, 10)));
  await apps.world.run({ forMs: 10_000 });
  expect(await apps.within('b', (node) => carts(node).keys())).toEqual(keys.slice(0, 10));
});

test('with two of five away, keys of before and since are listed', async () => {
  const apps = await five();
  await apps.within('a', add(keys.slice(0, 20)));
  await apps.world.run({ forMs: 1000 });
  for (const name of 'de') apps.world.node(name).kill();
  await apps.world.run({ forMs: 1000 });
  await apps.within('a', add(keys.slice(20)));
  expect(await apps.within('b', (node) => carts(node).keys())).toEqual(keys);
});
