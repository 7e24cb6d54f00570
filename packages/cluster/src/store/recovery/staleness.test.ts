import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

test('a process that has stood still is behind until it has what was written meanwhile, and the others are not', async () => {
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

/** Who is behind at any time within twenty seconds. */
async function everBehind(apps: SimApps, names: string): Promise<string> {
  const behind = new Set<string>();
  const look = (): boolean => {
    for (const name of names) if (apps.node(name).isBehind) behind.add(name);
    return false;
  };
  await apps.world.run({ until: look, forMs: 20_000 });
  return [...behind].sort().join('');
}

test('so are both sides after a cut, but not those who see others start', async () => {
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

test('and who meets only one of two again, since the other has died in the cut', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd']);
  await apps.world.run({ forMs: 30_000 });
  apps.world.node('b').kill();
  cut[Symbol.dispose]();
  expect(await everBehind(apps, 'cd')).toBe('cd');
  expect(await everBehind(apps, 'acd')).toBe('');
});

test('not those to whom one comes back after another has left', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  await apps.within('d', (node) => node.stop());
  apps.world.node('c').pause(6000);
  expect(await everBehind(apps, 'ab')).toBe('');
});

test('who loses its connections before the data has come stays behind for a while', async () => {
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

test('with replicas, too, a process whose clock is ahead deletes what has not expired for the others', async () => {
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
