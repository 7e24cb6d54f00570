import { expect, test } from 'vitest';
import { PRESENCE } from './records/records.ts';
import { SimApps } from './testing/apps.fixture.ts';

test('a write in one process reaches all others', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  await apps.within('a', (node) => node.store('carts', { type: 'set' }).add('ann', 'tea'));
  await apps.world.run({ forMs: 100 });
  expect(await apps.within('c', (node) => node.store('carts', { type: 'set' }).get('ann'))).toEqual(['tea']);
});

test('a subscriber that reads promptly is not dropped as slow, however much is written at once', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  let heard = 0;
  apps.begin('b', async (node) => {
    for await (const _ of node.store('items').changes()) heard += 1;
  });
  await apps.within('a', (node) => node.store('items').setMany(Array.from({ length: 12_000 }, (_, i) => [`${i}`, i])));
  await apps.world.run({ forMs: 1000 });
  expect(heard).toBe(12_000);
});

test('a publisher that outruns a connection waits, and no message is dropped', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  let heard = 0;
  apps.begin('b', async (node) => {
    for await (const _ of node.channel('files')) heard += 1;
  });
  await apps.within('a', async (node) => {
    for (let i = 0; i < 80; i++) await node.channel('files').publish('x'.repeat(1_000_000));
  });
  await apps.world.run({ until: () => heard === 80, forMs: 10_000 });
  expect(heard).toBe(80);
});

test('writes on both sides of a network partition are merged after it heals', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a'], ['b', 'c']);
  await apps.world.run({ forMs: 60_000 });
  await apps.within('a', (node) => node.store('carts', { type: 'set' }).add('ann', 'tea'));
  await apps.within('b', (node) => node.store('carts', { type: 'set' }).add('ann', 'milk'));
  await apps.within('c', (node) => node.store('visits', { type: 'counter' }).add('home', 3));
  await apps.within('a', (node) => node.store('visits', { type: 'counter' }).add('home', 4));
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  for (const name of apps.names) {
    expect(await apps.within(name, (node) => node.store('carts', { type: 'set' }).get('ann'))).toEqual(['milk', 'tea']);
    expect(await apps.within(name, (node) => node.store('visits', { type: 'counter' }).get('home'))).toBe(7);
  }
});

test('anti-entropy still works after the removal of an item that does not exist', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  await apps.within('a', (node) => node.store('carts', { type: 'set' }).remove('ann', 'tea'));
  const cut = apps.world.net.partition(['a'], ['b']);
  await apps.within('b', (node) => node.store('carts', { type: 'set' }).add('ann', 'milk'));
  await apps.world.run({ forMs: 60_000 });
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  expect(await apps.within('a', (node) => node.store('carts', { type: 'set' }).get('ann'))).toEqual(['milk']);
});

test('a write that needs more copies than there are processes has an unknown outcome', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const names = () => apps.within('a', (node) => node.store('names').set('ann', 'Ann', { copies: 3 }));
  await names();
  apps.world.node('c').kill();
  await expect(names()).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
});

test('presence entries disappear with their process, and the others do not flicker', async () => {
  const apps = new SimApps('abcd');
  await apps.untilAllMet();
  for (const name of ['a', 'b', 'c']) await apps.within(name, (node) => node.presence('room').join(name, { name }));
  const seen: string[] = [];
  apps.begin('d', async (node) => {
    for await (const { joined, left } of node.presence('room'))
      seen.push(...joined.map(({ id }) => `+${id}`), ...left.map(({ id }) => `-${id}`));
  });
  await apps.world.run({ forMs: 1000 });
  apps.world.node('b').kill();
  await apps.world.run({ forMs: 15_000 });
  void apps.world.node('c').stop();
  await apps.world.run({ forMs: 200 });
  expect([...seen.splice(0, 3).sort(), ...seen]).toEqual(['+a', '+b', '+c', '-b', '-c']);
});

test.each([0, 5000])(
  'the last of several presence updates for one ID wins, with a clock %i ms ahead',
  async (aheadMs) => {
    const apps = new SimApps('abc');
    await apps.untilAllMet();
    apps.world.node('b').clock.jump(aheadMs);
    for (const name of ['b', 'a', 'c']) {
      await apps.within(name, (node) => node.presence('room').join('ann', name));
      await apps.world.run({ forMs: 100 });
      expect(await apps.within('b', (node) => node.presence('room').list())).toEqual([{ id: 'ann', data: name }]);
    }
  },
);

test('a process that was declared dead does not bring back outdated presence data', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  await apps.within('a', (node) => node.presence('room').join('ann', 'away'));
  await apps.world.run({ forMs: 100 });
  await apps.within('b', (node) => node.presence('room').join('ann', 'online'));
  const cut = apps.world.net.partition(['a'], ['b', 'c']);
  await apps.world.run({ forMs: 60_000 });
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  for (const name of apps.names)
    expect(await apps.within(name, (node) => node.presence('room').list())).toEqual([{ id: 'ann', data: 'online' }]);
});

test('a stopped process still lists presence, long after the others have died', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  await apps.within('b', (node) => node.presence('room').join('ben'));
  await apps.world.run({ forMs: 100 });
  apps.world.node('b').kill();
  await apps.world.run({ forMs: 700_000 });
  const seen = apps.within('a', async (node) => {
    await node.stop();
    return node.presence('room').list();
  });
  expect(await seen).toEqual([]);
  await apps.world.run({ forMs: 100 });
});

test('each subscriber receives a published message once', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const heard: string[] = [];
  for (const name of apps.names)
    apps.begin(name, async (node) => {
      for await (const price of node.channel<number>('prices')) heard.push(`${name} ${price}`);
    });
  await apps.world.run({ forMs: 10 });
  await apps.within('b', (node) => node.channel('prices').publish(42));
  await apps.world.run({ forMs: 100 });
  expect(heard.sort()).toEqual(['a 42', 'b 42', 'c 42']);
});

test('a key of many megabytes reaches a process that was unreachable, without blocking other keys', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a'], ['b']);
  await apps.world.run({ forMs: 5000 });
  await apps.within('a', (node) => node.store('pages').set('book', 'x'.repeat(17 * 2 ** 20)));
  await apps.within('a', (node) => node.store('names').set('ann', 'Ann'));
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  expect(await apps.within('b', (node) => node.store('names').get('ann'))).toBe('Ann');
  expect(await apps.within('b', (node) => node.store('pages').get('book'))).toHaveLength(17 * 2 ** 20);
});

test('the presence entries of a dead process are also removed from rooms that are not watched', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  await apps.within('b', (node) => node.presence('document 1').join('ann'));
  await apps.world.run({ forMs: 100 });
  const rooms = () => apps.within('a', (node) => node.store(PRESENCE, { type: 'map' }).keys());
  expect(await rooms()).toEqual(['document 1']);
  apps.world.node('b').kill();
  await apps.world.run({ forMs: 16 * 60_000 });
  expect(await rooms()).toEqual([]);
});
