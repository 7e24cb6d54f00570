import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

test('a paused process is behind until it has the writes that it missed, and the others are not', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  apps.world.node('c').pause(16_000);
  await apps.world.run({ forMs: 10_000 });
  await apps.within('a', (node) => node.store('s').set('k', 1));
  await apps.world.run({ forMs: 6000 });
  const behind = () => apps.names.filter((name) => apps.node(name).isBehind);
  expect(behind()).toEqual(['c']);
  await apps.world.run({ until: () => behind().length === 0, forMs: 10_000 });
  expect([behind(), await apps.within('c', async (node) => node.store('s').get('k'))]).toEqual([[], 1]);
});

/** Returns the nodes that are behind at any time within twenty seconds. */
async function everBehind(apps: SimApps, names: string): Promise<string> {
  const behind = new Set<string>();
  const look = (): boolean => {
    for (const name of names) if (apps.node(name).isBehind) behind.add(name);
    return false;
  };
  await apps.world.run({ until: look, forMs: 20_000 });
  return [...behind].sort().join('');
}

test('both sides of a healed network partition are behind, but nodes that see others start are not', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd']);
  await apps.world.run({ forMs: 4000 });
  cut[Symbol.dispose]();
  expect(await everBehind(apps, 'abcd')).toBe('abcd');
  for (const name of 'cd') apps.world.node(name).kill();
  await apps.world.run({ forMs: 60_000 });
  for (const name of 'cd') apps.world.node(name).restart();
  expect(await everBehind(apps, 'ab')).toBe('');
});

test('a node is behind if it meets only one of two again, because the other died during the partition', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd']);
  await apps.world.run({ forMs: 30_000 });
  apps.world.node('b').kill();
  cut[Symbol.dispose]();
  expect(await everBehind(apps, 'cd')).toBe('cd');
  expect(await everBehind(apps, 'acd')).toBe('');
});

test('a node is not behind when one peer returns after another has left', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  await apps.within('d', (node) => node.stop());
  apps.world.node('c').pause(6000);
  expect(await everBehind(apps, 'ab')).toBe('');
});

test('a node that loses its connections before the data has arrived stays behind for a while', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const cut = () => apps.world.net.partition(['a', 'b'], ['c']);
  const first = cut();
  await apps.world.run({ forMs: 4000 });
  first[Symbol.dispose]();
  await apps.world.run({ until: () => apps.node('c').isBehind, forMs: 20_000 });
  cut();
  await apps.world.run({ until: () => apps.node('c').figures.connected === 0, forMs: 20_000 });
  expect(apps.node('c').isBehind).toBe(true);
  await apps.world.run({ forMs: 6000 });
  expect(apps.node('c').isBehind).toBe(false);
});

test('with replicas, a node whose clock is ahead can delete a value that has not expired for the others', async () => {
  const apps = new SimApps('abc');
  const logins = (node: DataNode) => node.store('logins', { type: 'expiring', replicas: 3 });
  await apps.untilAllMet();
  for (const name of 'abc') await apps.within(name, async (node) => void logins(node));
  await apps.world.run({ forMs: 10_000 });
  apps.world.node('c').clock.jump(3000);
  await apps.within('a', (node) => logins(node).set('ann', 1, { ttlMs: 2000 }));
  expect(await apps.within('c', (node) => logins(node).delete('ann'))).toBe(false);
  expect(await apps.within('a', (node) => logins(node).get('ann'))).toBeUndefined();
});
