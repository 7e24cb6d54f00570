import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';
import { asked } from '../testing/inspect.fixture.ts';
import type { InspectionResponses } from './protocol.ts';

test('members are reported as alive, suspected or left', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  void apps.world.node('b').stop();
  apps.world.node('c').kill();
  await apps.world.run({ until: () => apps.node('a').figures.suspected > 0, forMs: 10_000 });
  const members = await asked(apps, { ask: 'members' });
  expect(members.map(({ address, state, isConnected }) => `${address} ${state} ${isConnected}`)).toEqual([
    'a:7500 alive true',
    'b:7500 left false',
    'c:7500 suspect false',
    'd:7500 alive true',
  ]);
  expect(members.filter(({ isSelf }) => isSelf)).toHaveLength(1);
  const [{ sinceMs, startedMs }] = members as [InspectionResponses['members'][0]];
  expect(sinceMs).toBe(startedMs);
});

test('stores, keys and concurrent values can be inspected', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a'], ['b']);
  for (const name of ['a', 'b']) await apps.within(name, (node) => node.store('names').set('ann', `by ${name}`));
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  await apps.within('a', async (node) => {
    for (const key of ['x/1', 'x/2', 'x/3', 'y']) await node.store('visits', { type: 'counter' }).add(key, 2);
    await node.store('visits', { type: 'counter' }).delete('y');
  });
  expect((await asked(apps, { ask: 'stores' })).filter(({ name }) => !name.startsWith('quorate/'))).toEqual([
    { name: 'names', type: 'register', keys: 1, removed: 0 },
    { name: 'visits', type: 'counter', keys: 3, removed: 1 },
  ]);
  const { value } = await asked(apps, { ask: 'key', store: 'names', key: 'ann' });
  expect([...(value as string[])].sort()).toEqual(['by a', 'by b']);
  expect(await asked(apps, { ask: 'keys', store: 'visits', prefix: 'x/', after: 'x/1', limit: 1 })).toEqual({
    keys: ['x/2'],
    hasMore: true,
  });
  expect(await asked(apps, { ask: 'figures' })).toMatchObject({ members: 2, connected: 1, keys: 4, removedKeys: 1 });
  await apps.world.run({ forMs: 10_000 });
  expect((await asked(apps, { ask: 'figures' })).bytes).toBeGreaterThan(100);
});

test('unknown stores, keys and requests give an error', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await expect(asked(apps, { ask: 'keys', store: 'none' })).rejects.toThrow(/no store "none": quorate store list/);
  await expect(asked(apps, { ask: 'tea' } as never)).rejects.toThrow(/does not know the request/);
  await expect(asked(apps, null as never)).rejects.toThrow(/does not know the request/);
});

test('a drain reports the remaining partitions until there are none', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void node.store('orders', { replicas: 2 }));
  await apps.world.run({ forMs: 10_000 });
  const { partitions } = await asked(apps, { ask: 'ring' });
  const kept = partitions.filter(({ owners }) => owners.includes('a:7500')).length;
  expect(await asked(apps, { ask: 'drain' })).toEqual({ address: 'a:7500', left: kept, isDone: false });
  expect(kept).toBeGreaterThan(0);
  await untilDrained(apps);
  // A further request starts a new drain, because there may be new data.
  expect(await asked(apps, { ask: 'drain' })).toEqual({ address: 'a:7500', left: 0, isDone: false });
});

async function untilDrained(apps: SimApps): Promise<void> {
  while ((await asked(apps, { ask: 'drain' })).isDone !== true) await apps.world.run({ forMs: 500 });
}

test('a drain fails if too few processes would remain', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void node.store('orders', { replicas: 3 }));
  await apps.world.run({ forMs: 10_000 });
  await asked(apps, { ask: 'drain' });
  for (const name of ['b', 'c']) apps.begin(name, (node) => node.drain().catch(() => {}));
  await expect(untilDrained(apps)).rejects.toThrow('a:7500 stays: it takes 2 remaining processes');
});

test('a drain is not done while the process holds hints for unreachable owners', async () => {
  const apps = new SimApps('abcde', 1n, { onDisk: true });
  await apps.untilAllMet();
  const orders = (node: DataNode) => node.store('orders', { replicas: 3, sloppy: true });
  for (const name of 'cde') await apps.within(name, async (node) => void orders(node));
  await apps.world.run({ forMs: 10_000 });
  for (const name of 'cde') apps.world.node(name).kill();
  // Until the crash is detected, partitions would begin to move to the new storage nodes.
  await apps.world.run({ forMs: 45_000 });
  for (const name of 'ab') await apps.within(name, async (node) => void orders(node));
  await apps.world.run({ forMs: 2000 });
  await apps.within('a', (node) => orders(node).set('lent', 1));
  expect(apps.node('a').figures).toMatchObject({ partitions: 0, partitionsLent: 1 });
  expect(await asked(apps, { ask: 'drain' })).toMatchObject({ left: 1, isDone: false });
});

test('separate groups share data after a join request', async () => {
  const apps = new SimApps('ab', 1n, { seeds: [] });
  await apps.world.run({ until: () => apps.running.size === 2, forMs: 1000 });
  for (const name of ['a', 'b'])
    await apps.within(name, (node) => node.store('carts', { type: 'set' }).add('ann', `by ${name}`));
  await apps.world.run({ forMs: 60_000 });
  expect(apps.node('a').members).toEqual(['a:7500']);
  expect(await asked(apps, { ask: 'join', seeds: ['b:7500'] })).toBeNull();
  await apps.untilAllMet();
  for (const name of ['a', 'b'])
    expect(await apps.within(name, (node) => node.store('carts', { type: 'set' }).get('ann'))).toEqual([
      'by a',
      'by b',
    ]);
  await expect(asked(apps, { ask: 'join', seeds: ['b'] })).rejects.toThrow(
    /list of data ports, host:port, not \["b"\]/,
  );
});

test('a value that is too large to show is refused', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', (node) => node.store('pages').set('large', 'x'.repeat(4_200_000)));
  await expect(asked(apps, { ask: 'key', store: 'pages', key: 'large' })).rejects.toMatchObject({
    code: 'invalid-request',
  });
});
