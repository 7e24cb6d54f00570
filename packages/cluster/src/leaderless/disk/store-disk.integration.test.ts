import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

const LOG = /^\/data\/1\/log\//;
const SNAPSHOT = /\.snapshot$/;

const add = (apps: SimApps, name: string, item: string, copies = 1): Promise<void> =>
  apps.within(name, (node) => node.store('carts', { type: 'set' }).add('ann', item, { copies }));
const cart = (apps: SimApps, name: string): Promise<string[]> =>
  apps.within(name, (node) => node.store('carts', { type: 'set' }).get('ann'));

async function cutPower(apps: SimApps, names: Iterable<string> = apps.names): Promise<void> {
  for (const name of names) {
    apps.running.delete(name);
    apps.world.node(name).crash();
  }
  await apps.world.run({ forMs: 10 });
}

async function start(apps: SimApps, names: Iterable<string> = apps.names): Promise<void> {
  for (const name of names) apps.world.node(name).start();
  await apps.world.run({ until: () => [...names].every((name) => apps.running.has(name)), forMs: 20_000 });
}

test('acknowledged writes survive a power loss', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  await add(apps, 'a', 'tea');
  await cutPower(apps);
  await start(apps);
  expect(await cart(apps, 'a')).toEqual(['tea']);
});

test("a replicated write is on the peer's disk before it counts as a copy", async () => {
  const apps = new SimApps('ab', 1n, { onDisk: true });
  await apps.untilAllMet();
  await add(apps, 'a', 'tea', 2);
  await cutPower(apps);
  await start(apps, 'b');
  expect(await cart(apps, 'b')).toEqual(['tea']);
});

test('a removal survives a restart of all processes', async () => {
  const apps = new SimApps('ab', 1n, { onDisk: true });
  await apps.untilAllMet();
  await add(apps, 'a', 'tea', 2);
  await cutPower(apps, 'b');
  await apps.within('a', (node) => node.store('carts', { type: 'set' }).delete('ann'));
  await cutPower(apps, 'a');
  await start(apps);
  await apps.world.run({ forMs: 20_000 });
  expect(await cart(apps, 'b')).toEqual([]);
});

test('compacting the log loses nothing', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true, logBytes: 8192 });
  await apps.untilAllMet();
  const counts = (): Promise<number> =>
    apps.within('a', (node) => node.store('counts', { type: 'counter' }).get('home'));
  await apps.within('a', async (node) => {
    for (let i = 0; i < 300; i++) {
      await node.store('counts', { type: 'counter' }).add('home');
      await node.store('names').set(`key ${i % 100}`, i);
    }
  });
  // The previous snapshot exists until the new one is complete.
  await apps.world.run({ forMs: 1000 });
  expect(apps.world.node('a').disk.usedBytes).toBeLessThan(100_000);
  await cutPower(apps);
  await start(apps);
  expect(await counts()).toBe(300);
  expect(await apps.within('a', (node) => node.store('names').get('key 99'))).toBe(299);
  expect(await apps.within('a', (node) => node.store('names').keys())).toHaveLength(100);
});

test.each([
  ['log', LOG],
  ['snapshot', SNAPSHOT],
])('data lost to a flipped bit in the %s is restored from a peer before the first read', async (_of, files) => {
  const apps = new SimApps('ab', 1n, { onDisk: true, logBytes: 8192 });
  await apps.untilAllMet();
  await apps.within('a', async (node) => {
    const carts = node.store('carts', { type: 'set' });
    for (let i = 0; i < 300; i++) await carts.add('ann', `item ${i}`, { copies: 2 });
  });
  await apps.world.run({ forMs: 1000 });
  await cutPower(apps, 'a');
  const { disk } = apps.world.node('a');
  for (let i = 0; i < 3; i++) expect(disk.flipRandomBit((path) => files.test(path))).toBeDefined();
  await start(apps, 'a');
  expect(await cart(apps, 'a')).toHaveLength(300);
});

test('a process with a damaged disk waits for its lost data for as long as data keeps arriving', async () => {
  const apps = new SimApps('ab', 1n, { onDisk: true });
  await apps.untilAllMet();
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('b', (node) => node.store('large').set('first', 1, { copies: 2 }));
  await cutPower(apps, 'a');
  for (let i = 0; i < 10; i++) apps.world.node('a').disk.flipRandomBit((path) => LOG.test(path));
  await apps.within('b', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 400 });
  const since = apps.world.nowMs;
  await start(apps, 'a');
  expect(apps.world.nowMs - since).toBeGreaterThan(10_000);
  expect(apps.node('a').figures.keys).toBeGreaterThan(entries.length);
});

test('a new disk stays marked as incomplete across restarts until it has all data', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  const entries = Array.from({ length: 1500 }, (_, at) => [`key ${at}`, 'x'.repeat(4000)] as const);
  await apps.within('a', (node) => node.store('large').setMany(entries));
  apps.world.net.degrade({ bytesPerMs: 400 });
  await apps.add('b');
  expect(apps.node('b').isFilling).toBe(true);
  await cutPower(apps, 'b');
  apps.world.node('b').start();
  await apps.world.run({ forMs: 500 });
  expect(apps.disks.get('b')!.forgotten).toContain('it was new');
  await apps.world.run({ forMs: 40_000 });
  await cutPower(apps);
  await start(apps, 'b');
  expect([apps.disks.get('b')!.forgotten, apps.node('b').figures.keys]).toEqual([undefined, entries.length]);
});

test.each([2n, 3n, 5n])('a repaired disk is complete at the next start: seed %s', async (seed) => {
  const apps = new SimApps('ab', seed, { onDisk: true });
  await apps.untilAllMet();
  for (let i = 0; i < 100; i++) await add(apps, 'a', `item ${i}`.padEnd(2000), 2);
  await cutPower(apps, 'a');
  for (let i = 0; i < 10; i++) apps.world.node('a').disk.flipRandomBit((path) => LOG.test(path));
  await start(apps, 'a');
  await apps.world.run({ forMs: 5000 });
  await cutPower(apps);
  const since = apps.world.nowMs;
  await start(apps, 'a');
  // A process with an incomplete disk would wait ten seconds for a peer.
  expect(apps.world.nowMs - since).toBeLessThan(5000);
  expect(await cart(apps, 'a')).toHaveLength(100);
});

test("a process with an empty disk has its peers' data before the first read", async () => {
  const apps = new SimApps('abc', 1n, { onDisk: true });
  await apps.untilAllMet();
  await add(apps, 'a', 'tea', 3);
  await cutPower(apps, 'c');
  apps.world.node('c').wipeDisk();
  await start(apps, 'c');
  expect(await cart(apps, 'c')).toEqual(['tea']);
});

test('a write fails when the disk is full, and earlier acknowledged writes are kept', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  await add(apps, 'a', 'tea');
  const { disk } = apps.world.node('a');
  disk.capacityBytes = disk.usedBytes;
  const large = apps.within('a', (node) => node.store('names').set('ann', 'x'.repeat(2_000_000)));
  await expect(large).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  await expect(add(apps, 'a', 'milk')).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  const hasty = apps.within('a', (node) => node.store('names').set('ben', 1, { waitForDisk: false }));
  await expect(hasty).rejects.toThrow('the disk has failed');
  expect(await cart(apps, 'a')).toEqual(['tea']);
  await apps.within('a', (node) => node.presence('room').join('ann'));
  expect((await apps.within('a', (node) => node.fatal)).message).toContain('no space');
  disk.capacityBytes = 1 << 30;
  await cutPower(apps);
  await start(apps);
  expect(await cart(apps, 'a')).toEqual(['tea']);
});
