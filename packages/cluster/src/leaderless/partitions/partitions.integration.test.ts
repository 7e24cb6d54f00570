import { expect, test } from 'vitest';
import type { DataNode, DataNodeConfig } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const sessions = (node: DataNode) => node.store<'register', string>('sessions', { replicas: 2 });

async function started(names: string, config?: Partial<DataNodeConfig>): Promise<SimApps> {
  const apps = new SimApps(names, 1n, config);
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void sessions(node));
  return apps;
}

test('any process reads what another wrote, and two of three store it', async () => {
  const apps = await started('abc');
  for (let i = 0; i < 10; i++) await apps.within('a', (node) => sessions(node).set(`user ${i}`, `session ${i}`));
  for (const name of apps.names)
    for (let i = 0; i < 10; i++)
      expect(await apps.within(name, (node) => sessions(node).get(`user ${i}`))).toBe(`session ${i}`);
});

test('calls made before the other processes start wait for them and for the first assignment', async () => {
  const apps = new SimApps('abc');
  await apps.world.run({ until: () => apps.running.size === 3, forMs: 1000 });
  apps.world.at(apps.world.nowMs + 5000, 'the others begin', () => {
    for (const name of 'bc') apps.begin(name, async (node) => void sessions(node));
  });
  const writing = apps.within('a', async (node) => {
    await sessions(node).set('ann', 'there');
    return [await sessions(node).get('ann'), await sessions(node).keys()];
  });
  expect(await writing).toEqual(['there', ['ann']]);
});

test('all processes agree on the owners, and each has its share', async () => {
  const apps = await started('abc');
  await apps.world.run({ forMs: 2000 });
  const [first, ...others] = apps.names.map((name) => apps.node(name).ring);
  for (const other of others) expect(other.partitions).toEqual(first!.partitions);
  const kept = apps.names.map(
    (name) => first!.partitions.filter(({ owners }) => owners.includes(`${name}:7500`)).length,
  );
  expect(Math.max(...kept) - Math.min(...kept)).toBeLessThanOrEqual(1);
  expect(first!.storageNodes.map(({ name }) => name).sort()).toEqual(['a:7500', 'b:7500', 'c:7500']);
});

test('inconsistent options are refused with an explanation', async () => {
  const apps = await started('a');
  await apps.within('a', async (node) => {
    expect(() => node.store('x', { answers: 2 })).toThrow('answers and sloppy need the replicas option');
    expect(() => node.store('x', { replicas: 0 })).toThrow('replicas must be a whole number from 1 to 100, not 0');
    expect(() => node.store('x', { replicas: 3, copies: 4 })).toThrow(
      'copies must be a whole number from 1 to 3, not 4',
    );
    expect(() => node.cells('y', { replicas: 3 })).toThrow('remove the replicas option');
    await expect(sessions(node).set('ann', undefined as never)).rejects.toThrow('representable as JSON');
  });
});

test('keys are listed from all partitions', async () => {
  const apps = await started('abc');
  await apps.within('a', async (node) => {
    for (let i = 0; i < 20; i++) await sessions(node).set(`user ${i}`, 'there');
    await sessions(node).delete('user 7');
  });
  const keys = await apps.within('b', (node) => sessions(node).keys('user 1'));
  expect(keys).toEqual(['user 1', ...Array.from({ length: 10 }, (_, i) => `user 1${i}`)]);
  expect(await apps.within('c', (node) => sessions(node).keys())).toHaveLength(19);
});

test('each change is reported once, including those made while the subscriber was unreachable', async () => {
  const apps = await started('abcd');
  const heard: string[] = [];
  apps.begin('a', async (node) => {
    for await (const { key } of sessions(node).changes()) heard.push(key);
  });
  const keys = Array.from({ length: 20 }, (_, i) => `user ${i}`);
  const set = async (value: string): Promise<void> => {
    for (const [i, key] of keys.entries())
      await apps.within('bcd'[i % 3]!, (node) => sessions(node).set(key, value, { copies: 1 }));
    await apps.world.run({ forMs: 1000 });
  };
  await set('first');
  expect(heard.splice(0).sort()).toEqual([...keys].sort());
  await apps.world.run({ forMs: 10_000 });
  const cut = apps.world.net.partition(['a'], ['b', 'c', 'd']);
  await apps.world.run({ forMs: 500 });
  // The subscriber is one of the key's two replicas, and a write first reads the key.
  await apps.within('b', (node) =>
    node.store('sessions', { replicas: 2, answers: 1 }).set('user 3', 'second', { copies: 1, timeoutMs: 5000 }),
  );
  expect(heard).toEqual([]);
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 20_000 });
  expect(new Set(heard)).toEqual(new Set(['user 3']));
});

test('a drained process holds nothing, and no data is lost', async () => {
  const apps = await started('abc');
  for (let i = 0; i < 20; i++) await apps.within('a', (node) => sessions(node).set(`user ${i}`, `session ${i}`));
  await apps.within('a', (node) => node.drain());
  expect(apps.node('a').ring.held).toEqual([]);
  apps.world.node('a').kill();
  for (let i = 0; i < 20; i++)
    expect(await apps.within('b', (node) => sessions(node).get(`user ${i}`))).toBe(`session ${i}`);
});

test('a process that lost its data does not count for reads until it has caught up', async () => {
  const apps = await started('abc');
  const three = (node: DataNode) => node.store<'register', string>('names', { replicas: 3 });
  await apps.within('a', (node) => three(node).set('ann', 'before'));
  await apps.world.run({ forMs: 3000 });
  const { net } = apps.world;
  const without = net.partition(['c'], ['a', 'b']);
  await apps.within('a', (node) => three(node).set('ann', 'after'));
  apps.world.node('a').kill();
  without[Symbol.dispose]();
  const apart = net.partition(['b'], ['a', 'c']);
  apps.world.node('a').start();
  await apps.world.run({ forMs: 15_000 });
  const reading = (name: string) => apps.within(name, (node) => three(node).get('ann'));
  await expect(reading('a')).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  apart[Symbol.dispose]();
  await apps.world.run({ forMs: 15_000 });
  expect(await reading('a')).toBe('after');
});

test('with sloppy, stand-ins accept writes for unreachable owners and hand them off later', async () => {
  const apps = await started('abcde');
  const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3, sloppy: true });
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 3000 });
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd', 'e']);
  await apps.world.run({ forMs: 15_000 });
  for (let i = 0; i < 10; i++) {
    await apps.within('a', (node) => carts(node).add(`user ${i}`, 'tea'));
    await apps.within('c', (node) => carts(node).add(`user ${i}`, 'milk'));
  }
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 30_000 });
  for (let i = 0; i < 10; i++)
    expect(await apps.within('e', (node) => carts(node).get(`user ${i}`))).toEqual(['milk', 'tea']);
  const { partitions } = apps.node('a').ring;
  const held = apps.names.reduce((sum, name) => sum + apps.node(name).ring.held.length, 0);
  expect(held).toBe(partitions.reduce((sum, { owners }) => sum + owners.length, 0));
});

test('a stopped process rejects a listing', async () => {
  const apps = await started('abc');
  const listed = apps.within('a', async (node) => {
    const store = sessions(node);
    await store.set('ann', 'there');
    await node.stop();
    return store.keys().catch(({ code }: { code: string }) => code);
  });
  expect(await listed).toBe('stopped');
});

test('a stopped process is replaced, and so is a dead one after replaceMs', async () => {
  const apps = await started('abcd', { replaceMs: 30_000 });
  for (let i = 0; i < 20; i++) await apps.within('a', (node) => sessions(node).set(`user ${i}`, `session ${i}`));
  const ownedBy = (name: string): number =>
    apps.node('a').ring.partitions.filter(({ owners }) => owners.includes(`${name}:7500`)).length;
  void apps.world.node('b').stop();
  await apps.world.run({ forMs: 12_000 });
  expect(ownedBy('b')).toBe(0);
  apps.world.node('c').kill();
  await apps.world.run({ forMs: 20_000 });
  expect(ownedBy('c')).toBeGreaterThan(0);
  await apps.world.run({ forMs: 40_000 });
  expect(ownedBy('c')).toBe(0);
  for (let i = 0; i < 20; i++)
    expect(await apps.within('d', (node) => sessions(node).get(`user ${i}`))).toBe(`session ${i}`);
});

test('describe() explains the quorums', async () => {
  const node = (await started('a')).node('a');
  expect(node.store('x', { replicas: 3 }).describe()[0]).toContain('A read sees the latest acknowledged write');
  expect(node.store('y', { replicas: 3, answers: 1, type: 'expiring' }).describe()[0]).toContain('A read can miss');
  expect(node.store('z', { copies: 2 }).describe()[1]).toContain('when 2 processes have it');
});

test.each([{ copies: 2 }, { replicas: 2 }])('with %j, a large write gets a longer timeout', async (options) => {
  const apps = await started('ab');
  for (const name of apps.names) apps.begin(name, async (node) => node.store('large', options));
  await apps.world.run({ forMs: 11_000 });
  apps.world.net.degrade({ bytesPerMs: 1000 });
  const startedMs = apps.world.nowMs;
  await apps.within('a', (node) => node.store('large', options).set('k', 'x'.repeat(2_200_000)));
  expect(apps.world.nowMs - startedMs).toBeGreaterThan(2000);
});

test('a read does not see writes that were called after it in the same turn', async () => {
  const apps = await started('abc');
  await apps.within('a', async (node) => {
    for (const type of ['register', 'expiring'] as const) {
      const store = node.store(type, { type: type as 'register', replicas: 2 });
      for (const key of 'uvwxyz') {
        const set = (value: number) => store.set(key, value);
        const seen = await Promise.all([set(0), set(1), store.get(key), set(2), store.get(key), store.delete(key)]);
        expect([seen[2], seen[4], await store.get(key)]).toEqual([1, 2, undefined]);
      }
    }
  });
});

test('nodes that hold no key of a store still know its type', async () => {
  const apps = await started('abc');
  const keys = Array.from({ length: 20 }, (_, at) => `key ${at}`);
  const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 2 });
  await apps.within('a', (node) => carts(node).add('ann', 'tea'));
  await apps.within('b', async (node) => {
    const store = node.store('carts', { type: 'counter', replicas: 2 });
    for (const key of keys) await expect(store.add(key)).rejects.toThrow('holds values of type set, not counter');
  });
  await apps.within('c', (node) => Promise.all(keys.map((key) => carts(node).add(key, 'milk'))));
});

test.each(['counter', 'expiring'] as const)('using a store as a %s is refused and does no harm', async (type) => {
  const apps = await started('abc');
  const keys = Array.from({ length: 40 }, (_, at) => `key ${at}`);
  const names = (node: DataNode) => node.store('names', { replicas: 2 });
  await apps.within('a', (node) => names(node).setMany(keys.slice(0, 10).map((key) => [key, 1])));
  await apps.within('b', async (node) => {
    const store = node.store('names', { type, replicas: 2 });
    const refusal = /store "names" holds values of type register/;
    await expect(store.keys()).rejects.toThrow(refusal);
    for (const key of keys) {
      await expect('add' in store ? store.add(key) : store.set(key, 2)).rejects.toThrow(TypeError);
      await store.get(key).catch((error) => expect(error.message).toMatch(refusal));
    }
  });
  await apps.within('c', async (node) => {
    await names(node).setMany(keys.map((key) => [key, 3]));
    expect(await names(node).keys()).toHaveLength(keys.length);
  });
});

test('a change is reported when a read can see it, even if only one replica had it at first', async () => {
  const apps = new SimApps('abcd');
  const prices = (node: DataNode) => node.store('prices', { replicas: 3 });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void prices(node));
  await apps.world.run({ forMs: 2000 });
  const cached = new Map<string, unknown>();
  apps.begin('a', async (node) => {
    for await (const { key } of prices(node).changes()) cached.set(key, await prices(node).get(key));
  });
  await apps.world.run({ forMs: 2000 });
  const keys = Array.from({ length: 40 }, (_, i) => `article ${i}`);
  const cut = apps.world.net.partition(['b'], ['c', 'd']);
  apps.begin('b', (node) => Promise.allSettled(keys.map((key) => prices(node).set(key, 1, { copies: 1 }))));
  await apps.world.run({ forMs: 1000 });
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 20_000 });
  expect(keys.map((key) => cached.get(key))).toEqual(await apps.within('a', (node) => prices(node).getMany(keys)));
  expect(cached.size).toBeGreaterThan(20);
});
