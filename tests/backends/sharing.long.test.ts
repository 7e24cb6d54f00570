import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type SharingSubject, sharingConformance } from '@quorate/engines/conformance';
import { type RedisClient, type RedisSubscriber, redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { Cluster, Redis } from 'ioredis';
import { startNode } from 'quorate';
import { createClient, createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { redisOrSkipped } from '../servers/installed.fixture.ts';
import { RedisCluster } from '../servers/redis-cluster.fixture.ts';
import { RedisServer } from '../servers/redis-server.fixture.ts';

const env = createNodeEnv({ log: { level: 'silent' } });
afterAll(() => env[Symbol.dispose]());

function testSharing(subjectOf: () => Promise<SharingSubject>): void {
  const cases = sharingConformance.map((each) => [each.name, each] as const);
  test.each(cases)('%s', async (_name, each) => each.run(await subjectOf()));
}

describe('on embedded nodes', () => {
  testSharing(async () => {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const open = async () => {
      const shared = await startNode({ core: false, port: ports.pop()!, seeds });
      return { shared, close: () => shared.stop() };
    };
    return { env, open };
  });
});

interface Opened {
  readonly client: RedisClient;
  readonly subscriber: RedisSubscriber;
  close(): void;
}

const drivers: Record<string, (port: number, inCluster: boolean) => Promise<Opened>> = {
  async ioredis(port, inCluster) {
    const place = { host: '127.0.0.1', port };
    const [client, subscriber] = Array.from({ length: 2 }, () => (inCluster ? new Cluster([place]) : new Redis(place)));
    return {
      client: client!,
      subscriber: subscriber as Redis,
      close() {
        for (const each of [client, subscriber]) each?.disconnect();
      },
    };
  },
  async 'node-redis'(port, inCluster) {
    const url = `redis://127.0.0.1:${port}`;
    const make = () => (inCluster ? createCluster({ rootNodes: [{ url }] }) : createClient({ url }));
    const [client, subscriber] = [make(), make()];
    await Promise.all([client.connect(), subscriber.connect()]);
    return {
      client,
      subscriber,
      close() {
        for (const each of [client, subscriber]) each.destroy();
      },
    };
  },
};

const programs = redisOrSkipped();

let count = 0;
const subjectAt = (port: () => number, driver: string, inCluster: boolean) => async (): Promise<SharingSubject> => {
  const prefix = `case ${++count}`;
  const open = async () => {
    const { close, ...clients } = await drivers[driver]!(port(), inCluster);
    const shared = redis(clients.client, { prefix, subscriber: clients.subscriber });
    let closing: Promise<void> | undefined;
    return { shared, close: () => (closing ??= shared.close().finally(close)) };
  };
  return { env, open };
};

/** Returns a client that sends every command through `send`. */
const sendingBy = (send: (...command: [string, ...(string | number)[]]) => Promise<unknown>): RedisClient => ({
  call: send,
});

function testServer(open: () => Promise<Opened>, port: () => number): void {
  let [opened, own] = [] as unknown as [Opened, Redis];
  beforeAll(async () => {
    [opened, own] = [await open(), new Redis(port())];
  });
  afterAll(() => {
    opened.close();
    own.disconnect();
  });

  test('a counter or text change that the client resends, immediately or much later, counts once', async () => {
    const sent: [string, ...(string | number)[]][] = [];
    const twice = sendingBy(async (...command) => {
      await own.call(...command);
      sent.push(command);
      return own.call(...command);
    });
    const shared = redis(twice, { prefix: `case ${++count}` });
    const [counter, texts] = [shared.store('n', { type: 'counter' }), shared.store('t', { type: 'text' })];
    await Promise.all([counter.add('a'), counter.add('a'), counter.add('b')]);
    await counter.add('a');
    await texts.insert('a', 0, 'x');
    for (const command of sent.splice(0)) await own.call(...command);
    expect([await counter.get('a'), await counter.get('b'), await texts.get('a')]).toEqual([3, 1, 'x']);
    await shared.close();
  });

  test('any other change or message that the client resends is applied once', async () => {
    const sent: [string, ...(string | number)[]][] = [];
    const twice = sendingBy(async (...command) => {
      await own.call(...command);
      sent.push(command);
      return own.call(...command);
    });
    const [prefix, subscriber] = [`case ${++count}`, own.duplicate()];
    const [shared, other] = [redis(twice, { prefix }), redis(own, { prefix, subscriber })];
    const messages = other.channel('c')[Symbol.asyncIterator]();
    const first = messages.next();
    await subscriber.ping().then(() => subscriber.ping());
    const logins = shared.store('l', { type: 'expiring' });
    await logins.set('ann', 1);
    expect([await logins.delete('ann'), await logins.delete('ann')]).toEqual([true, false]);
    await shared.store('s', { type: 'set' }).add('ann', 'tea');
    await shared.channel('c').publish(1);
    await other.store('s', { type: 'set' }).remove('ann', 'tea');
    await other.store('l', { type: 'expiring' }).set('ann', 2);
    for (const command of sent.splice(0)) await own.call(...command);
    await shared.channel('c').publish(2);
    expect([await logins.get('ann'), await other.store('s', { type: 'set' }).get('ann')]).toEqual([2, []]);
    expect([(await first).value, (await messages.next()).value]).toEqual([1, 2]);
    await Promise.all([shared.close(), other.close()]);
    subscriber.disconnect();
  });

  test('resent joins and leaves are applied once, and the later of two joins wins, however close they are', async () => {
    const sent: [string, ...(string | number)[]][] = [];
    const kept = sendingBy(async (...command) => {
      sent.push(command);
      return own.call(...command);
    });
    const prefix = `case ${++count}`;
    const [shared, other] = [redis(kept, { prefix }), redis(own, { prefix })];
    const rooms = [shared.presence('room'), other.presence('room')];
    await rooms[0]!.leave('ben');
    await rooms[0]!.join('ben', 'later');
    for (let i = 0; i < 200; i++) {
      await rooms[i % 2]!.join(`user ${i}`, 'earlier');
      await rooms[1 - (i % 2)]!.join(`user ${i}`, 'later');
    }
    for (const command of sent.splice(0)) await own.call(...command);
    expect((await rooms[0]!.list()).map(({ data }) => data)).toEqual(Array(201).fill('later'));
    await Promise.all([shared.close(), other.close()]);
  });

  test("the later join wins even after a backward jump of the server's clock", async () => {
    const prefix = `case ${++count}`;
    const ahead = sendingBy((command, script, ...rest) =>
      own.call(command, String(script).replace('local now =', 'local now = 3000 +'), ...rest),
    );
    const [before, after] = [redis(ahead, { prefix }), redis(own, { prefix })];
    await before.presence('room').join('ann', 'away');
    await after.presence('room').join('ann', 'online');
    expect(await after.presence('room').list()).toEqual([{ id: 'ann', data: 'online' }]);
    await Promise.all([before.close(), after.close()]);
  });

  test('when commands can be reordered, messages and joins keep their order, and messages are batched', async () => {
    let commands = 0;
    const several = sendingBy(async (...command) => {
      await sleep(commands++ % 2 === 0 ? 20 : 0);
      return own.call(...command);
    });
    const [prefix, subscriber] = [`case ${++count}`, own.duplicate()];
    const shared = redis(Object.assign(several, { isCluster: true }), { prefix, subscriber });
    const [room, channel] = [shared.presence('room'), shared.channel<number>('c')];
    for (const [earlier, later] of ['ab', 'cd']) {
      await Promise.all([room.join('ann', earlier), room.join('ann', later), room.join('ben'), room.leave('ben')]);
      expect(await room.list()).toEqual([{ id: 'ann', data: later }]);
    }
    const messages = channel[Symbol.asyncIterator]();
    await subscriber.ping().then(() => subscriber.ping());
    const [numbers, before] = [Array.from({ length: 1500 }, (_, number) => number), commands];
    const received = Promise.all(numbers.map(async () => (await messages.next()).value));
    await Promise.all(numbers.map((number) => channel.publish(number)));
    expect(commands - before).toBeLessThan(10);
    expect(await received).toEqual(numbers);
    await shared.close();
    subscriber.disconnect();
  });

  test('a channel stays subscribed as long as its connection has a listener', async () => {
    const prefix = `case ${++count}`;
    const [one, other] = [0, 1].map(() => redis(opened.client, { prefix, subscriber: opened.subscriber }));
    const subscribed = async (): Promise<number> => (await own.pubsub('CHANNELS', `${prefix}:*`)).length;
    const [first, second] = [one!, other!].map((shared) => shared.channel('c')[Symbol.asyncIterator]());
    const received = second!.next();
    await expect.poll(subscribed).toBe(1);
    await first!.return!();
    await one!.channel('c').publish('still');
    expect((await received).value).toBe('still');
    await second!.return!();
    await expect.poll(subscribed).toBe(0);
    const again = one!.channel('c')[Symbol.asyncIterator]().next();
    await expect.poll(subscribed).toBe(1);
    await other!.channel('c').publish('again');
    expect((await again).value).toBe('again');
    await Promise.all([one!.close(), other!.close()]);
    await expect.poll(subscribed).toBe(0);
  });

  test('a message from another program that is not JSON arrives as a string', async () => {
    const prefix = `case ${++count}`;
    const shared = redis(opened.client, { prefix, subscriber: opened.subscriber });
    const received = shared.channel('c')[Symbol.asyncIterator]().next();
    const channels = (): Promise<unknown[]> => own.pubsub('CHANNELS', `${prefix}:*`);
    await expect.poll(channels).toHaveLength(1);
    await own.publish(String((await channels())[0]), 'hello');
    expect((await received).value).toBe('hello');
    await shared.close();
  });

  test('a watcher of an expiring store is notified once per expiry, and the store describes its guarantees', async () => {
    const fastEnv = { clock: env.clock, random: env.random, timers: { ...env.timers } };
    fastEnv.timers.at = (_at, fire) => env.timers.at((env.clock.monotonic() + 20) as typeof _at, fire);
    const shared = redis(opened.client, { prefix: `case ${++count}`, subscriber: opened.subscriber, env: fastEnv });
    const logins = shared.store('logins', { type: 'expiring' });
    const received: string[] = [];
    const following = [received, []].map(async (keys) => {
      for await (const { key } of logins.changes()) keys.push(key);
    });
    await expect.poll(() => logins.set('stays', 1).then(() => received.length)).toBeGreaterThan(0);
    await logins.set('ends', 1, { ttlMs: 50 });
    await expect.poll(() => received.filter((key) => key === 'ends').length, { timeout: 10_000 }).toBe(2);
    await logins.set('last', 1);
    await expect.poll(() => received.filter((key) => key !== 'stays')).toEqual(['ends', 'ends', 'last']);
    expect(await logins.keys()).toEqual(['last', 'stays']);
    expect(logins.describe()[0]).toContain('a read sees every acknowledged write');
    await shared.close();
    await Promise.all(following);
  });

  test('a lone surrogate is rejected, because it would be read back as another character', async () => {
    const shared = redis(opened.client, { prefix: `case ${++count}` });
    await expect(shared.store('s', { type: 'set' }).add('a', '\ud800')).rejects.toThrow('well-formed');
    await expect(shared.store('m', { type: 'map' }).set('a', '\ud800', 1)).rejects.toThrow('well-formed');
    await expect(shared.presence('r').join('\ud800')).rejects.toThrow('well-formed');
    await shared.close();
  });

  test('a room is read once for all its iterators and many joins, and not at all after they end', async () => {
    let readings = 0;
    const counting = sendingBy((...command) => {
      readings += 1;
      return own.call(...command);
    });
    const [prefix, subscriber] = [`case ${++count}`, own.duplicate()];
    const [shared, other] = [redis(counting, { prefix, subscriber }), redis(own, { prefix })];
    const follow = async (): Promise<void> => {
      let notified = 0;
      for await (const { joined } of shared.presence('lobby')) {
        notified += joined.length;
        if (notified === 300) return;
      }
    };
    const loops = Array.from({ length: 50 }, follow);
    await Promise.all(Array.from({ length: 300 }, (_, i) => other.presence('lobby').join(`user ${i}`)));
    await Promise.all(loops);
    const untilEnded = readings;
    await other.presence('lobby').join('late');
    await subscriber.ping();
    expect(readings).toBe(untilEnded);
    expect(readings).toBeLessThan(50);
    await Promise.all([shared.close(), other.close()]);
    subscriber.disconnect();
  });

  test('a lone surrogate is not confused with the replacement character', async () => {
    const tags = redis(own, { prefix: `case ${++count}` }).store('tags', { type: 'set' });
    await tags.add('k', '\ufffd');
    await tags.remove('k', '\ud800');
    expect([await tags.has('k', '\ud800'), await tags.get('k')]).toEqual([false, ['\ufffd']]);
  });

  test('iterating over a room rejects if the server refuses the request', async () => {
    const refusing = sendingBy(() => own.call('eval', 'return redis.error_reply("NOPERM no")', 0));
    const loop = redis(refusing).presence('lobby')[Symbol.asyncIterator]();
    await expect(loop.next()).rejects.toMatchObject({ code: 'refused' });
  });

  test('lost entries are restored in their order, and renewals do not pile up meanwhile', async () => {
    let isSilent = false;
    const waiting: (() => void)[] = [];
    const held = sendingBy(async (...command) => {
      if (isSilent) await new Promise<void>((resolve) => waiting.push(resolve));
      return own.call(...command);
    });
    const prefix = `case ${++count}`;
    const [first, second] = [redis(held, { prefix }), redis(own, { prefix })];
    await first.presence('room').join('ann', 'away');
    await sleep(10);
    await second.presence('room').join('ann', 'online');
    isSilent = true;
    await own.del(await own.keys(`{${prefix}/*:room*`));
    await sleep(6500);
    expect(waiting).toHaveLength(1);
    isSilent = false;
    waiting[0]!();
    await sleep(10).then(() => own.ping());
    await expect.poll(() => second.presence('room').list(), { timeout: 5000 }).toEqual([{ id: 'ann', data: 'online' }]);
    await Promise.all([first.close(), second.close()]);
  });

  test('an expired key is announced even if it is deleted before a sweep', async () => {
    const [prefix, subscriber] = [`case ${++count}`, own.duplicate()];
    const notified: string[] = [];
    await subscriber.psubscribe(`${prefix}:*`);
    subscriber.on('pmessage', (_pattern, _channel, key) => notified.push(key));
    const shared = redis(own, { prefix });
    const store = shared.store('s', { type: 'expiring' });
    await store.set('a', 1, { ttlMs: 1 });
    await sleep(10);
    expect(await store.delete('a')).toBe(false);
    await expect.poll(() => notified).toEqual(['a', 'a']);
    await shared.close();
    subscriber.disconnect();
  });

  test('rooms whose names differ by ":ends" are distinct', async () => {
    const shared = redis(opened.client, { prefix: `case ${++count}` });
    const names = Array.from({ length: 300 }, (_, i) => [`${i}`, `${i}:ends`, `${i}:ends:ends`]).flat();
    await Promise.all(names.map((name) => shared.presence(name).join(name)));
    const present = await Promise.all(names.map((name) => shared.presence(name).list()));
    expect(present.flat().map(({ id }) => id)).toEqual(names);
    await shared.close();
  });

  test('iterating after close throws instead of waiting forever', async () => {
    const shared = redis(opened.client, { subscriber: opened.subscriber, prefix: `case ${++count}` });
    await shared.close();
    expect(() => shared.channel('news')[Symbol.asyncIterator]()).toThrow('closed');
  });

  test('calls respect their timeoutMs when the server does not respond', async () => {
    const shared = redis(
      sendingBy(() => new Promise(() => {})),
      { prefix: `case ${++count}` },
    );
    const options = { timeoutMs: 10 };
    const [names, texts] = [shared.store('names'), shared.store('texts', { type: 'text' })];
    const calls = [
      names.set('a', 1, options),
      names.getMany(['a'], options),
      names.keys('', options),
      texts.get('a', options),
      names.scan('', options).next(),
    ];
    const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
    expect(codes).toEqual(Array(5).fill('timed-out'));
  });

  test('close respects its timeout when the server does not respond', async () => {
    let isSilent = false;
    const client = sendingBy((...command) => (isSilent ? new Promise(() => {}) : own.call(...command)));
    const shared = redis(client, { prefix: `case ${++count}` });
    await shared.presence('room').join('ann');
    isSilent = true;
    await shared.close({ timeoutMs: 10 });
  });
}

describe.each(programs.map((program) => [basename(program), program]))('on %s', (_name, program) => {
  describe('standalone', () => {
    let server: RedisServer;
    beforeAll(async () => {
      server = await RedisServer.start(program);
    });
    afterAll(() => server?.stop());
    describe.each(Object.keys(drivers))('with %s', (driver) =>
      testSharing(subjectAt(() => server.port, driver, false)),
    );
    describe.each(Object.keys(drivers))('server-specific behaviour with %s', (driver) =>
      testServer(
        () => drivers[driver]!(server.port, false),
        () => server.port,
      ),
    );
  });

  describe('as a cluster of three', () => {
    let cluster: RedisCluster;
    beforeAll(async () => {
      cluster = await RedisCluster.start(program);
    });
    afterAll(() => cluster?.stop());
    describe.each(Object.keys(drivers))('with %s', (driver) =>
      testSharing(subjectAt(() => cluster.port, driver, true)),
    );
  });
});
