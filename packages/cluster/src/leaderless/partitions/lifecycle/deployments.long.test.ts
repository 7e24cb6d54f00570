import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const KEYS = Array.from({ length: 200 }, (_, at) => `order ${at}`);
const VALUES = KEYS.map(() => 1);

/** A cluster with one partitioned store, in which all `KEYS` are set. */
async function cluster(names: string, replicas: number, options: ConstructorParameters<typeof SimApps>[2]) {
  const apps = new SimApps(names, 1n, options);
  const orders = (node: DataNode) => node.store('orders', { replicas });
  const open = (name: string) => apps.within(name, async (node) => void orders(node));
  const ready = (name: string) => apps.within(name, (node) => node.ready());
  await apps.untilAllMet();
  for (const name of names) await open(name);
  for (const name of names) await ready(name);
  await apps.within('a', (node) => orders(node).setMany(KEYS.map((key) => [key, 1])));
  return {
    apps,
    orders,
    ready,
    async add(added: string): Promise<void> {
      for (const name of added) await apps.add(name).then(() => open(name));
    },
    async restart(restarted: string): Promise<void> {
      for (const name of restarted) apps.running.delete(name);
      for (const name of restarted) apps.world.node(name).restart();
      await apps.world.run({ until: () => [...restarted].every((name) => apps.running.has(name)), forMs: 20_000 });
      for (const name of restarted) await open(name);
    },
    /** Stops processes concurrently, and returns how long that took. */
    async stop(stopped: string): Promise<number> {
      const startedMs = apps.world.nowMs;
      await apps.world.settle(Promise.all([...stopped].map((name) => apps.world.node(name).stop())));
      return apps.world.nowMs - startedMs;
    },
    /** Returns each value, or the message with which its read failed. */
    read: (name: string) =>
      apps.within(name, (node) =>
        Promise.all(
          KEYS.map((key) =>
            orders(node)
              .get(key)
              .catch(({ message }: Error) => message),
          ),
        ),
      ),
  };
}

const DISKS = [{ onDisk: true }, { onDisk: false }];

test.each(DISKS)('a rolling update to new addresses keeps every key (onDisk: $onDisk)', async (options) => {
  const { add, stop, read } = await cluster('abc', 3, options);
  for (const [old, replacement] of ['ad', 'be', 'cf']) {
    await add(replacement!);
    await stop(old!);
    expect(await read(replacement!)).toEqual(VALUES);
  }
});

test.each(DISKS)('all keys are available right after two of five stop together (onDisk: $onDisk)', async (options) => {
  const { stop, read } = await cluster('abcde', 3, options);
  await stop('de');
  expect(await read('a')).toEqual(VALUES);
});

test.each(DISKS)('a single remaining process receives everything (onDisk: $onDisk)', async (options) => {
  const { add, stop, ready, read } = await cluster('abcde', 3, options);
  expect(await stop('abcd')).toBeLessThan(10_000);
  await add('fg');
  await ready('f');
  expect(await read('f')).toEqual(VALUES);
});

test.each(DISKS)('a single remaining process serves reads and writes (onDisk: $onDisk)', async (options) => {
  const { apps, orders, add, stop, ready, read } = await cluster('abc', 3, options);
  await stop('bc');
  expect(await read('a')).toEqual(VALUES);
  await apps.within('a', (node) => orders(node).delete(KEYS[0]!));
  expect(await apps.within('a', async (node) => orders(node).keys())).toHaveLength(KEYS.length - 1);
  const twoCopies = apps.within('a', (node) => orders(node).set(KEYS[1]!, 2, { copies: 2 }));
  await expect(twoCopies).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  await add('de');
  for (const name of 'de') await ready(name);
  apps.world.node('a').kill();
  await apps.world.run({ forMs: 2000 });
  expect(await read('d')).toEqual([undefined, ...VALUES.slice(1)]);
});

test.each(DISKS)('processes that have not opened the store yet take it over (onDisk: $onDisk)', async (options) => {
  const { apps, stop, read } = await cluster('abc', 3, options);
  for (const [old, replacement] of ['ad', 'be', 'cf']) {
    await apps.add(replacement!);
    await stop(old!);
  }
  expect(await read('f')).toEqual(VALUES);
});

test.each(DISKS)('idle processes take over when all owners stop together (onDisk: $onDisk)', async (options) => {
  const { apps, stop, read } = await cluster('abcd', 3, options);
  for (const name of 'ef') await apps.add(name);
  await apps.world.run({ forMs: 15_000 });
  expect(apps.node('e').figures.partitions ?? 0).toBe(0);
  await stop('abcd');
  expect(await read('f')).toEqual(VALUES);
});

test('when all processes stop together, they return promptly and keep their data', async () => {
  const { stop, restart, ready, read } = await cluster('abcde', 3, { onDisk: true });
  expect(await stop('abcde')).toBeLessThan(1000);
  await restart('abcde');
  for (const name of 'abcde') await ready(name);
  expect(await read('a')).toEqual(VALUES);
});

test.each(['abc', 'abcde'])('a restart on the same disk copies only what changed (%s)', async (names) => {
  const { apps, orders, stop, restart, ready, read } = await cluster(names, 3, { onDisk: true });
  const held = (): number[] => apps.node('c').ring.held.map(({ partition }) => partition);
  const before = held();
  await stop('c');
  await apps.within('a', (node) => orders(node).delete(KEYS[0]!));
  await restart('c');
  const copies = [...apps.node('c').ring.records];
  await ready('c');
  await apps.world.run({ forMs: 15_000 });
  // Equal shares leave a remainder, which can go to another process this time.
  expect(held().filter((partition) => !before.includes(partition)).length).toBeLessThanOrEqual(3);
  expect(apps.node('c').ring.records.filter((records) => !copies.includes(records)).length).toBeLessThanOrEqual(3);
  expect(await read('c')).toEqual([undefined, ...VALUES.slice(1)]);
});

test('stop() returns at handoffTimeoutMs, and ready() rejects while partitions are missing', async () => {
  const { apps, orders, add, stop } = await cluster('a', 1, { onDisk: true, handoffTimeoutMs: 5000 });
  await apps.within('a', (node) => orders(node).setMany(KEYS.map((key) => [key, 'x'.repeat(50_000)])));
  apps.world.net.degrade({ bytesPerMs: 250 });
  await add('b');
  const ready = apps.within('b', (node) => node.ready({ members: 2, timeoutMs: 3000 }));
  await expect(ready).rejects.toMatchObject({ code: 'timed-out' });
  const tookMs = await stop('a');
  expect(tookMs).toBeGreaterThanOrEqual(5000);
  expect(tookMs).toBeLessThan(8500);
});

test('stop() waits for a successor that is still loading the fully replicated data', async () => {
  const { apps, add, stop, read } = await cluster('a', 1, { onDisk: true, handoffTimeoutMs: 60_000 });
  await apps.within('a', (node) => node.store('large').setMany(KEYS.map((key) => [key, 'x'.repeat(20_000)])));
  apps.world.net.degrade({ bytesPerMs: 250 });
  await add('b');
  expect(apps.node('b').isFilling).toBe(true);
  await stop('a');
  expect(await read('b')).toEqual(VALUES);
});

test('ready() rejects after a drain', async () => {
  const { apps, ready } = await cluster('abc', 3, {});
  await apps.within('c', (node) => node.drain());
  await expect(ready('c')).rejects.toMatchObject({ code: 'unavailable' });
});

const outcomesOf = (values: readonly unknown[]): Set<unknown> =>
  new Set(values.map((value) => (typeof value === 'string' && value.includes('accept-loss') ? 'rejected' : value)));

test.each(['stay down', 'restart with empty disks'])(
  'keys whose owners %s are rejected until an operator accepts the loss',
  async (fate) => {
    const { apps, orders, restart, read } = await cluster('abcde', 2, { onDisk: true, replaceMs: 1000 });
    await apps.world.run({ forMs: 2000 });
    for (const name of 'de') apps.world.node(name).kill();
    if (fate !== 'stay down') {
      for (const name of 'de') apps.world.node(name).wipeDisk();
      await restart('de');
    }
    await apps.world.run({ forMs: 30_000 });
    const before = await read('a');
    expect(outcomesOf(before)).toEqual(new Set([1, 'rejected']));
    const loss = await apps.within('a', async (node) => node.acceptLoss());
    expect(loss).toMatchObject({ addresses: ['d:7500', 'e:7500'], wasIncomplete: false });
    await apps.world.run({ forMs: 5000 });
    expect(outcomesOf(await read('a'))).toEqual(new Set([1, undefined]));
    await apps.within('a', (node) => orders(node).setMany(KEYS.map((key) => [key, 1])));
  },
);

test('acceptLossAfterMs accepts a loss automatically, and the data is merged back if its disk returns', async () => {
  const { apps, restart, read } = await cluster('abcde', 2, { onDisk: true, acceptLossAfterMs: 5000 });
  for (const name of 'de') apps.world.node(name).kill();
  await apps.world.run({ forMs: 30_000 });
  expect(outcomesOf(await read('a'))).toEqual(new Set([1, undefined]));
  await restart('de');
  await apps.world.run({ forMs: 20_000 });
  expect(await read('a')).toEqual(VALUES);
});
