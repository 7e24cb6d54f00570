import { expect, test, vi } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test('a process that starts before it has all the data reports that until it has', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  await apps.world.run({ forMs: 2000 });
  apps.world.net.degrade({ bytesPerMs: 250 });
  await apps.add('c');
  const state = () => [
    apps.node('c').isArriving,
    apps.node('c').isFilling,
    apps.node('c').figures.keys >= entries.length,
  ];
  expect(state()).toEqual([true, true, false]);
  await apps.world.run({ until: () => !apps.node('c').isArriving, forMs: 300_000 });
  expect(state()).toEqual([false, false, true]);
});

async function withNewcomer(options?: { handoffTimeoutMs: number }): Promise<SimApps> {
  const apps = new SimApps('a', 1n, options);
  await apps.untilAllMet();
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 250 });
  await apps.add('b');
  expect([apps.node('b').isArriving, apps.node('a').isFilling]).toEqual([true, false]);
  return apps;
}

test('a drain waits until a new process has the fully replicated stores', async () => {
  const apps = await withNewcomer();
  await apps.within('a', (node) => node.drain().then(() => node.stop()));
  expect(await apps.within('b', (node) => node.store('large').keys())).toHaveLength(1500);
});

test('a drain rejects if the only recipient dies during it', async () => {
  const apps = await withNewcomer();
  const drained = apps.world.node('a').call(() => apps.node('a').drain());
  apps.world.node('b').kill();
  await expect(apps.world.settle(drained)).rejects.toThrow('no other process has accepted all');
});

test.each([500, 60_000])(
  'a drain rejects %i ms into a network partition, and succeeds after it heals',
  async (forMs) => {
    const apps = new SimApps('abc');
    await apps.untilAllMet();
    const cut = apps.world.net.partition(['a'], ['b', 'c']);
    await apps.world.run({ forMs });
    await apps.within('a', (node) => node.store('notes').set('key', 1));
    await expect(apps.within('a', (node) => node.drain())).rejects.toThrow('no other process has accepted all');
    cut[Symbol.dispose]();
    await apps.world.run({ forMs: 30_000 });
    await apps.within('a', (node) => node.drain().then(() => node.stop()));
    expect(await apps.within('b', (node) => node.store('notes').get('key'))).toBe(1);
  },
);

test.each([
  { other: 'has left', keys: ['key'] },
  { other: 'has died', keys: [] },
])('a drain succeeds when the only other process $other and the keys are $keys', async ({ other, keys }) => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  await apps.within('a', (node) => node.store('notes').setMany(keys.map((key) => [key, 1])));
  if (other === 'has left') await apps.within('b', (node) => node.stop());
  else apps.world.node('b').kill();
  await apps.world.run({ forMs: 30_000 });
  await expect(apps.within('a', (node) => node.drain())).resolves.toBeUndefined();
});

test('two partitioned processes that drain together do not rely on each other, but a whole cluster can drain', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const drain = async (names: string): Promise<string[]> => {
    const drains = [...names].map((name) => apps.world.node(name).call(() => apps.node(name).drain()));
    return (await apps.world.settle(Promise.allSettled(drains))).map(({ status }) => status);
  };
  const cut = apps.world.net.partition(['a', 'b'], ['c']);
  await apps.world.run({ forMs: 30_000 });
  await apps.within('a', (node) => node.store('notes').set('key', 1, { copies: 2 }));
  expect(await drain('ab')).toContain('rejected');
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 40_000 });
  expect(await drain('abc')).toEqual(['fulfilled', 'fulfilled', 'fulfilled']);
});

test('a drain waits for writes in flight', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  apps.world.net.degrade({ bytesPerMs: 1000 });
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', async (node) => {
    await node.store('large').setMany(entries);
    await node.drain();
  });
  expect(apps.node('b').figures.keys).toBeGreaterThanOrEqual(1500);
});

test('stop() waits until a newcomer has the data', async () => {
  const apps = await withNewcomer();
  await apps.within('a', (node) => node.stop());
  expect(await apps.within('b', (node) => node.store('large').keys())).toHaveLength(1500);
});

test('stop() warns if a newcomer still lacks the data at handoffTimeoutMs', async () => {
  const apps = await withNewcomer({ handoffTimeoutMs: 1000 });
  const logged = vi.spyOn(apps.world.node('a'), 'logged');
  await apps.within('a', (node) => node.stop());
  expect(logged.mock.calls.filter(([, message]) => message.includes('while data is being transferred'))).toHaveLength(
    1,
  );
});

test('a process that is still loading makes reads and removals wait or fail', async () => {
  const apps = await withNewcomer();
  const outcomes = await apps.within('b', (node) =>
    Promise.allSettled([
      node.store('large').get('key 1499'),
      node.store('large').keys(),
      node.store('large').delete('key 0'),
      node.store('logins', { type: 'expiring' }).get('ann'),
      node.store('logins', { type: 'expiring' }).keys(),
    ]),
  );
  expect(outcomes).toMatchObject(Array(5).fill({ reason: { code: 'unavailable', outcome: 'not-applied' } }));
  const ready = apps.within('b', (node) => node.ready({ members: 1, timeoutMs: 100 }));
  await expect(ready).rejects.toMatchObject({ code: 'timed-out' });
  expect(await apps.within('b', (node) => node.store('large').get('key 1499', { timeoutMs: 60_000 }))).toHaveLength(
    4000,
  );
});

test('a restarted process does not serve its outdated disk while it catches up', async () => {
  const apps = new SimApps('ab', 1n, { onDisk: true });
  await apps.untilAllMet();
  await apps.world.settle(apps.world.node('b').stop());
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 250 });
  apps.running.delete('b');
  apps.world.node('b').restart();
  await apps.world.run({ until: () => apps.running.has('b'), forMs: 20_000 });
  const keys = apps.within('b', (node) => node.store('large').keys('', { timeoutMs: 60_000 }));
  expect(await keys).toHaveLength(1500);
});

test.each([1500, 90])('a process that started alone begins to bootstrap when %i keys arrive', async (length) => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  const entries = Array.from({ length }, (_, at) => [`key ${at}`, 'x'.repeat(6e6 / length)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 250 });
  apps.world.node('b');
  const cut = apps.world.net.partition(['a'], ['b']);
  await apps.add('b');
  cut[Symbol.dispose]();
  const filling = () => apps.names.map((name) => apps.node(name).isFilling);
  expect(filling()).toEqual([false, false]);
  await apps.world.run({ until: () => filling()[1]!, forMs: 60_000 });
  expect([filling(), apps.node('b').figures.keys < length / 3]).toEqual([[false, true], true]);
  await apps.world.run({ forMs: 60_000 });
  expect(filling()).toEqual([false, false]);
});

test('a process whose source dies during its bootstrap rejects reads until the loss is accepted', async () => {
  const apps = await withNewcomer();
  apps.world.node('a').kill();
  await apps.world.run({ forMs: 60_000 });
  expect(apps.node('b').isFilling).toBe(true);
  const keys = () => apps.within('b', (node) => node.store('large').keys());
  await expect(keys()).rejects.toThrow('accept-loss');
  expect(await apps.within('b', async (node) => node.acceptLoss())).toMatchObject({ wasIncomplete: true });
  expect((await keys()).length).toBeLessThan(1500);
});

test('a process that served alone stays complete while it sends everything to a new process that writes', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  const entries = Array.from({ length: 150 }, (_, at) => [`key ${at}`, 'x'.repeat(40_000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 250 });
  await apps.add('b');
  await apps.within('b', (node) => node.store('small').setMany(Array.from({ length: 500 }, (_, at) => [`${at}`, 1])));
  await apps.world.run({ forMs: 1000 });
  expect([apps.node('a').isArriving, apps.node('a').isFilling, apps.node('b').isFilling]).toEqual([false, false, true]);
});

test('two empty processes do not count each other as complete', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 250 });
  for (const name of 'bc') apps.world.node(name);
  const cut = apps.world.net.partition(['a'], ['b', 'c']);
  for (const name of 'bc') await apps.add(name);
  cut[Symbol.dispose]();
  const filling = () => apps.names.map((name) => apps.node(name).isFilling);
  await apps.world.run({ until: () => apps.node('b').figures.keys > 0, forMs: 60_000 });
  expect(filling()).toEqual([false, true, true]);
  await apps.world.run({ forMs: 120_000 });
  expect(filling()).toEqual([false, false, false]);
});

test('startup does not wait for a peer that died after sending its data', async () => {
  const apps = new SimApps('ab');
  await apps.world.run({ forMs: 250 });
  apps.world.node('a').kill();
  await apps.world.run({ forMs: 2000 });
  expect(apps.running.has('b')).toBe(true);
});
