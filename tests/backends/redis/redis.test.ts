import { basename } from 'node:path';
import type { Coordinator, Lock } from '@quorate/engines';
import { type EngineSubject, TcpLink } from '@quorate/engines/conformance';
import { type RedisClient, type RedisOptions, type RedisSubscriber, redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { WallTime } from '@quorate/patterns/base';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { redisOrSkipped } from '../../servers/installed.fixture.ts';
import { RedisCluster } from '../../servers/redis-cluster.fixture.ts';
import { RedisServer } from '../../servers/redis-server.fixture.ts';
import { variantsOfTier } from '../../servers/variants.fixture.ts';
import { retryIfPaused } from '../suites/awake.fixture.ts';
import { testCases } from '../suites/cases.fixture.ts';
import { expectBoundedAcquires } from '../suites/herd.fixture.ts';
import { expectPollingWithinTurn } from '../suites/missed-turn.fixture.ts';
import { testQueueStorage, testQueuesWith } from './queues.fixture.ts';

interface Opened {
  readonly client: RedisClient;
  /** Only one driver provides this, so that all cases run both with and without a subscriber. */
  readonly subscriber?: RedisSubscriber;
  close(): void;
}

/**
 * A template that is never connected. `createClient` builds a class with all commands for each new address, which
 * blocks the event loop.
 */
const model = createClient();

const drivers: Record<string, (port: number) => Promise<Opened>> = {
  async ioredis(port) {
    const client = new Redis({ host: '127.0.0.1', port, retryStrategy: () => 50 });
    client.on('error', () => {});
    return { client, close: () => client.disconnect() };
  },
  async 'node-redis'(port) {
    const client = model.duplicate({ socket: { host: '127.0.0.1', port, reconnectStrategy: () => 50 } });
    const subscriber = client.duplicate();
    for (const each of [client, subscriber]) {
      each.on('error', () => {});
      await each.connect();
    }
    return {
      client,
      subscriber,
      close() {
        client.destroy();
        subscriber.destroy();
      },
    };
  },
};

const clusterDrivers: Record<string, (port: number) => Promise<Opened>> = {
  async ioredis(port) {
    const client = new Cluster([{ host: '127.0.0.1', port }]);
    return { client, close: () => client.disconnect() };
  },
  async 'node-redis'(port) {
    const client = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }] });
    await client.connect();
    return { client, close: () => client.destroy() };
  },
};

const programs = variantsOfTier(redisOrSkipped());

const sharedBy = ({ client, subscriber }: Omit<Opened, 'close'>, options: RedisOptions): Coordinator =>
  redis(client, subscriber === undefined ? options : { ...options, subscriber });

const TTL_MS = 2500;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

// The servers are tested concurrently, because the tests mostly wait. The tests of one server run in sequence.
describe.each(programs.map((program) => [basename(program), program]))(
  '%s',
  { concurrent: true },
  (_name, program) => void describe('standalone', { concurrent: false }, () => testServer(program)),
);

function testServer(program: string): void {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start(program);
  });
  afterAll(async () => {
    await server?.stop();
    env[Symbol.dispose]();
  });

  describe.each(Object.entries(drivers))('with %s', (driver, open) => {
    /** Each case has its own prefix, because all tokens of a prefix come from one counter. */
    const subject = (prefix: string): EngineSubject => ({
      env,
      ttlMs: TTL_MS,
      async open({ wallAheadMs = 0 } = {}) {
        const link = await TcpLink.open(server);
        const { close, ...clients } = await open(link.port);
        const clock = {
          monotonic: () => env.clock.monotonic(),
          wall: () => WallTime.of(env.clock.wall() + wallAheadMs),
        };
        return {
          shared: sharedBy(clients, { prefix, env: { ...env, clock } }),
          link,
          async close() {
            close();
            await link.close();
          },
        };
      },
      plant: async (_name, token) => void (await server.ask('set', `{${prefix}}:last`, String(token))),
      restart: {
        leases: 'forgotten',
        async now() {
          await server.kill();
          await server.begin();
        },
      },
    });
    testCases(TTL_MS, ({ name }, run) => subject(`${driver} ${run}: ${name}`));

    test('values may be any bytes, and keys of other programs are left unchanged', async () => {
      const { client, close } = await open(server.port);
      const { records, logs } = redis(client, { prefix: `${driver} bytes` }).backend;
      const values = [new Uint8Array(0), Uint8Array.of(0xff, 0, 0xfe), bytes('\ufeffü🎈 '), bytes('b'), bytes('1 2')];
      for (const [i, value] of values.entries()) {
        await records.put(`${i}`, value, 0n);
        await logs.append('log', BigInt(i), value);
        expect((await records.get(`${i}`))?.value).toEqual(value);
      }
      expect(await logs.read('log', 0n, 9)).toEqual(values);
      expect(await logs.read('log', 0n, 0)).toEqual([]);
      await server.ask('set', `{${driver} bytes}:lease:other`, 'x');
      await expect(
        redis(client, { prefix: `${driver} bytes` })
          .lock('other')
          .acquire(),
      ).rejects.toThrow('WRONGTYPE');
      close();
    });
  });

  test('the wait queue persists as long as one waiter keeps polling', async () => {
    const { close, ...clients } = await drivers['node-redis']!(server.port);
    const { leases } = sharedBy(clients, { prefix: 'line' }).backend;
    const acquire = (attempt: string) => leases.acquire({ name: 'x', attempt, ttlMs: 600_000, waits: true });
    for (const attempt of ['holder', 'waiter']) await acquire(attempt);
    await server.ask('pexpire', '{line}:waiting:x', '60000');
    await acquire('waiter');
    expect(Number((await server.ask('pttl', '{line}:waiting:x')).slice(1))).toBeGreaterThan(60_000);
    close();
  });

  test('a connection whose SELECT failed still uses the configured database', async () => {
    const [right, stray] = [3, 0].map((db) => new Redis({ host: server.host, port: server.port, db }));
    await stray!.ping();
    // This is the state of ioredis after a busy server rejected its SELECT.
    stray!.condition!.select = 3;
    await redis(right!).once('selected', () => 'first');
    expect(await redis(stray!).once('selected', () => 'second')).toBe('first');
    for (const client of [right, stray]) client!.disconnect();
  });

  test('held locks are listed by name, even with a client that adds its own key prefix', async () => {
    const client = new Redis({ host: server.host, port: server.port, keyPrefix: 'shop [*]:' });
    const shared = redis(client, { prefix: 'listed' });
    for (const name of ['a*', 'ab', 'a\\b']) await shared.lock(name).acquire();
    expect((await shared.locks()).map(({ name }) => name)).toEqual(['a*', 'a\\b', 'ab']);
    expect((await shared.locks('a*')).map(({ name }) => name)).toEqual(['a*']);
    expect((await shared.locks('a\\')).map(({ name }) => name)).toEqual(['a\\b']);
    await shared.close({ timeoutMs: 1 });
    client.disconnect();
  });

  test('with a subscriber, waiters acquire a lock in arrival order', () =>
    // A waiter that does not respond for this long loses its turn.
    retryIfPaused(250, async () => {
      const prefix = `turns ${Math.random()}`;
      const first = new Redis(server.port);
      const second = createClient({ socket: { host: server.host, port: server.port } });
      const subscribers = [first.duplicate(), second.duplicate()] as const;
      await Promise.all([second.connect(), subscribers[1].connect()]);
      const lockOf = (client: RedisClient, subscriber: RedisSubscriber): Lock =>
        redis(client, { prefix, subscriber }).lock('x');
      const held = await redis(first, { prefix }).lock('x').acquire();
      const order: number[] = [];
      const turns: Promise<unknown>[] = [];
      for (const i of [0, 1, 2, 3]) {
        const lock = i % 2 === 0 ? lockOf(first, subscribers[0]) : lockOf(second, subscribers[1]);
        turns.push(lock.run(() => order.push(i)));
        while (!(await server.ask('zcard', `{${prefix}}:waiting:x`)).startsWith(`:${i + 1}`));
      }
      await held.release();
      await Promise.all(turns);
      expect(order).toEqual([0, 1, 2, 3]);
      for (const client of [first, subscribers[0]]) client.disconnect();
      for (const client of [second, subscribers[1]]) client.destroy();
    }));

  test('an application without error listeners survives a server restart', async () => {
    const own = await RedisServer.start(program);
    const clients = [new Redis(own.port), createClient({ socket: { host: own.host, port: own.port } })] as const;
    const subscriber = clients[1].duplicate();
    await Promise.all([clients[1].connect(), subscriber.connect()]);
    const all = [redis(clients[0]), redis(clients[1], { subscriber })];
    const run = (name: string): Promise<string[]> =>
      Promise.all(all.map((shared) => shared.lock(name, { timeoutMs: 60_000 }).run(() => 'done')));
    await run('before');
    await own.kill();
    await own.begin();
    expect(await run('after')).toEqual(['done', 'done']);
    clients[0].disconnect();
    for (const client of [clients[1], subscriber]) client.destroy();
    await own.stop();
  });

  test('a waiter that missed its turn polls often enough for the next', async () => {
    const { client, close } = await drivers['ioredis']!(server.port);
    const shared = redis(client, { prefix: 'deaf', subscriber: { subscribe: async () => {} } });
    await expectPollingWithinTurn(shared.backend.leases);
    close();
  });

  test('rooms keep working while close waits for a job', async () => {
    const { client, close } = await drivers['ioredis']!(server.port);
    const shared = redis(client, { prefix: 'grace' });
    await new Promise((resolve) => {
      const work = async (): Promise<void> => {
        resolve(shared.close({ jobsMs: 60_000 }));
        await shared.presence('room').join('ann', {});
      };
      void shared.cron('x', { everyMs: 1e10 }, work).then((job) => job.runNow());
    });
    expect(await shared.cronJobs()).toMatchObject([{ runs: [{ outcome: 'done' }] }]);
    close();
  });

  test('a sample of the stored form of a quota with keys is read', async ({ onTestFinished }) => {
    const { close, ...clients } = await drivers['ioredis']!(server.port);
    onTestFinished(close);
    await server.ask('rpush', 'sample:window:api\u001fann', String(Date.now() * 1000), '7');
    const quota = sharedBy(clients, { prefix: 'sample' }).limit('api', { max: 50_000, windowMs: 3_600_000 });
    expect(await quota.remaining({ key: 'ann' })).toBe(49_993);
  });

  test("a limit survives a backward jump of the server's clock", async () => {
    const { client, close } = await drivers['ioredis']!(server.port);
    const shared = redis(client, { prefix: 'clock' });
    const rate = shared.limit('x', { perSecond: 1, burst: 2 });
    const quota = shared.limit('x', { max: 2, windowMs: 3000 });
    for (const limit of [rate, quota]) await limit.acquire({ amount: 2 });
    const tomorrow = String((Date.now() + 86_400_000) * 1000);
    await server.ask('set', 'clock:meter:x@2/1', tomorrow);
    for (const index of ['0', '1']) await server.ask('lset', 'clock:quota:x@2/3000', index, tomorrow);
    for (const limit of [rate, quota]) {
      const { taken, retryAfterMs } = await limit.tryAcquire();
      expect([taken, retryAfterMs <= 3000]).toEqual([false, true]);
      await limit.acquire();
    }
    close();
  });

  test.each([
    ['allkeys-lru', 'refused'],
    ['noeviction', 'given'],
  ])('with the policy %s, a lock on a server with a memory limit is %s', async (policy, expected) => {
    const small = await RedisServer.start(program, '--maxmemory', '50mb', '--maxmemory-policy', policy);
    const { client, close } = await drivers['ioredis']!(small.port);
    const taken = redis(client).lock('x').tryAcquire();
    expect(
      await taken.then(
        () => 'given',
        ({ code }) => code,
      ),
    ).toBe(expected);
    close();
    await small.stop();
  });

  test('without persistence, work is refused on a new prefix, but locks work and a used prefix is accepted', async () => {
    const small = await RedisServer.start(program, '--appendonly', 'no');
    const client = new Redis(small.port, '127.0.0.1');
    try {
      await redis(client)
        .lock('x')
        .run(() => {});
      const shared = redis(client);
      await shared.prepare();
      expect(await shared.queues()).toEqual([]);
      const calls = [
        () => shared.queue('q').add(1),
        () => shared.stream('s').append([{ key: 'k', body: 1 }]),
        () => shared.workflow('w', async () => {}).start('1', undefined),
        () => shared.sagas('s', [{ name: 'a', run: () => expect.unreachable() }]).run('1', 0),
        () => shared.once('k', () => expect.unreachable()),
      ];
      for (const call of calls) await expect(call()).rejects.toThrow('set appendonly to yes');
      await redis(client, { prefix: 'used', persistence: 'accept' }).queue('q').add(1);
      await redis(client, { prefix: 'used' }).queue('q').add(2);
      await client.config('SET', 'appendonly', 'yes');
      await shared.queue('q').add(1);
      await client.config('SET', 'appendonly', 'no');
      await redis(client).queue('q').add(2);
      await shared.close();
    } finally {
      client.disconnect();
      await small.stop();
    }
  });

  test('a server that is full of expired results recovers, and a token is checked without a scan', async () => {
    const small = await RedisServer.start(program);
    const client = new Redis(small.port, '127.0.0.1');
    try {
      const shared = redis(client);
      for (let i = 0; i < 10; i++) await shared.once(`k${i}`, () => 'x'.repeat(1_000_000), { keepMs: 600_000 });
      for (let i = 0; i < 10; i++) await client.zadd('{quorate}:expiry', 'XX', 1, `once/k${i}`);
      await client.config('SET', 'maxmemory', '8mb');
      expect(await shared.once('new', () => 'stored')).toBe('stored');
      await using held = await shared.lock('x').acquire();
      expect(
        await redis(client)
          .lock('x')
          .run(() => 'entered', { token: held.token }),
      ).toBe('entered');
      expect(await client.info('commandstats')).not.toContain('cmdstat_scan');
    } finally {
      client.disconnect();
      await small.stop();
    }
  });

  test('a full server accepts the result of completed work, but no other record', async () => {
    const small = await RedisServer.start(program);
    const client = new Redis(small.port, '127.0.0.1');
    try {
      const shared = redis(client);
      expect(await shared.once('k', () => client.config('SET', 'maxmemory', '1'))).toBe('OK');
      await expect(shared.backend.records.put('new', Uint8Array.of(1), 0n)).rejects.toThrow('OOM');
    } finally {
      client.disconnect();
      await small.stop();
    }
  });

  test('a server that may evict any key is rejected, even for a user that can access only store keys', async () => {
    const user = ['--user', 'default', 'on', 'nopass', '~{quorate/*', '+@all'];
    const small = await RedisServer.start(program, '--maxmemory', '50mb', '--maxmemory-policy', 'allkeys-lru', ...user);
    const { client, close } = await drivers['ioredis']!(small.port);
    await expect(redis(client).store('carts').set('ann', 1)).rejects.toThrow('set its maxmemory-policy to noeviction');
    close();
    await small.stop();
  });

  describe('job queues', () => {
    testQueuesWith('queues', () => drivers['ioredis']!(server.port));
    testQueueStorage(program);
  });

  describe('as a cluster of three', () => {
    let cluster: RedisCluster;
    beforeAll(async () => {
      cluster = await RedisCluster.start(program);
    });
    afterAll(() => cluster?.stop());

    test.each(Object.entries(clusterDrivers))('%s routes every name to the right node', async (prefix, open) => {
      const { client, close } = await open(cluster.port);
      const shared = redis(client, { prefix });
      for (const name of ['', '}x', '{a}b', 'ü🎈\n', ...Array.from({ length: 20 }, (_, i) => `name ${i}`)]) {
        await shared.lock(name).run(async (held) => {
          // A lease on one name guards writes under another.
          expect((await shared.backend.records.put(`of ${name}`, bytes(name), 0n, held)).stored).toBe(true);
          expect(await shared.backend.logs.append(`of ${name}`, 0n, bytes(name), held)).toBe(true);
        });
        expect(await shared.backend.meters!.consume(name, 1, { perSecond: 1, burst: 1 })).toEqual({ waitMs: 0 });
      }
      expect(await shared.backend.records.list('of name 1')).toHaveLength(11);
      close();
    });

    test.each(Object.entries(clusterDrivers))('%s keeps the keys of a stream on its node', async (driver, open) => {
      const { client, close } = await open(cluster.port);
      const shared = redis(client, { prefix: `streams ${driver}` });
      for (const name of ['a', '}x', '{a}b']) {
        const stream = shared.stream(name, { versioned: true });
        await stream.append([{ id: '{id}', key: '{key}', body: 1 }], { expectedVersion: 0 });
        await stream.consume('group', () => {}).stopWhenCaughtUp();
        expect((await stream.browse({ key: '{key}' })).events).toMatchObject([{ id: '{id}', version: 1 }]);
        expect(await stream.delete()).toBe(true);
      }
      await shared.close();
      close();
    });

    test.each(Object.entries(clusterDrivers))('%s reports what is due on every node', async (driver, open) => {
      const { client, close } = await open(cluster.port);
      const shared = redis(client, { prefix: `due ${driver}` });
      const names = Array.from({ length: 12 }, (_, i) => `queue ${i}`);
      for (const name of names.slice(2)) await shared.queue(name).add(1);
      const answers = await shared.backend.due!(names.map((name) => ({ kind: 'queue', name })));
      expect(answers.map((answer) => answer?.dueInMs)).toEqual([Infinity, Infinity, ...Array(10).fill(0)]);
      close();
    });

    describe.each(Object.entries(clusterDrivers))('job queues with %s', (driver, open) =>
      testQueuesWith(`queues ${driver}`, () => open(cluster.port)),
    );

    test('a list that spans several pages is complete', async () => {
      const { client, close } = await clusterDrivers['ioredis']!(cluster.nodes[0]!.port);
      const { records } = redis(client, { prefix: 'pages' }).backend;
      const keys = Array.from({ length: 5001 }, (_, i) => `k${i}`).sort();
      await Promise.all(keys.map((key) => records.put(key, bytes('1'), 0n)));
      expect((await records.list('k')).map(({ key }) => key)).toEqual(keys);
      close();
    });

    test('a standalone client gets an error that asks for a cluster client', async () => {
      const answers = cluster.nodes.map(async (node) => {
        const { client, close } = await drivers['ioredis']!(node.port);
        const code = await redis(client)
          .lock('x')
          .tryAcquire()
          .then(
            () => 'given',
            (error: Error) => error.message,
          );
        close();
        return code;
      });
      const refusals = (await Promise.all(answers)).filter((answer) => answer !== 'given');
      expect(refusals).toHaveLength(2);
      for (const refusal of refusals) expect(refusal).toContain('so use a cluster client');
    });
  });
}

test.skipIf(programs.length === 0)(
  'when many callers cancel on different locks, few requests are in flight at once',
  async () => {
    const server = await RedisServer.start(programs[0]!);
    const opened = await drivers['ioredis']!(server.port);
    try {
      await using shared = sharedBy(opened, {});
      await expectBoundedAcquires(shared);
    } finally {
      opened.close();
      await server.stop();
    }
  },
);
