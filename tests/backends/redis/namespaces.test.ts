import { setTimeout as sleep } from 'node:timers/promises';
import { openBackend } from '@quorate/engines';
import { type RedisClient, type RedisOptions, redis } from '@quorate/engines/redis';
import { Cluster, Redis } from 'ioredis';
import { createClient, createClientPool } from 'redis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { RedisCluster } from '../../servers/redis-cluster.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const [program] = redisPrograms();
const REFUSED = { code: 'refused', outcome: 'not-applied' };

describe.skipIf(program === undefined)('where a Redis client is, and what its server may hold', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start(program!);
  });
  afterAll(() => server?.stop());

  function ioredis(options: { db?: number; keyPrefix?: string; port?: number } = {}): Redis {
    const client = new Redis({ host: server.host, port: server.port, ...options }).on('error', () => {});
    onTestFinished(() => client.disconnect());
    return client;
  }

  async function nodeRedis(database: number) {
    const client = await createClient({ url: `redis://${server.host}:${server.port}/${database}` }).connect();
    onTestFinished(() => client.destroy());
    return client;
  }

  function open(client: RedisClient, options: RedisOptions = {}) {
    const shared = redis(client, { onWarning: ({ message }) => expect.unreachable(message), ...options });
    onTestFinished(() => shared.close({ timeoutMs: 100 }));
    return shared;
  }

  async function serverWith(...settings: string[]): Promise<number> {
    const own = await RedisServer.start(program!, ...settings);
    onTestFinished(() => own.stop());
    return own.port;
  }

  test('a database that the server lacks is refused, and nothing is written to database 0', async () => {
    const shared = open(ioredis({ db: 20 }), { prefix: 'lacking' });
    await expect(shared.prepare()).rejects.toThrow('cannot select database 20');
    await expect(shared.queue('q').add(1)).rejects.toMatchObject(REFUSED);
    expect(await ioredis().keys('*lacking*')).toEqual([]);
  });

  test('calls are refused while ioredis is in another database', async () => {
    const client = ioredis();
    const queue = open(client).queue('switched');
    await queue.add(1);
    await client.select(2);
    await expect(queue.add(2)).rejects.toMatchObject(REFUSED);
    await client.select(0);
    expect(await queue.counts()).toMatchObject({ waiting: 1 });
  });

  test('a client of redis is refused if it has switched at first, and a later switch does not move the jobs', async () => {
    const client = await nodeRedis(0);
    const queue = open(client).queue('pinned');
    await queue.add(1);
    await client.select(2);
    await queue.add(2);
    expect(await open(ioredis()).queue('pinned').counts()).toMatchObject({ waiting: 2 });
    await expect(open(client).prepare()).rejects.toThrow('from database 0 to 2');
  });

  test('messages stay within their database and key prefix, whichever library sends them', async () => {
    const listener = open(ioredis({ db: 1 }), { subscriber: ioredis({ db: 1 }) });
    const [messages, ofDefault] = [listener, open(ioredis(), { subscriber: ioredis() })].map((shared) =>
      shared.channel('news')[Symbol.asyncIterator](),
    );
    await expect.poll(async () => (await ioredis().pubsub('CHANNELS', '*news')).length).toBe(2);
    for (const client of [ioredis({ db: 2 }), ioredis({ db: 1, keyPrefix: 'a:' }), ioredis({ keyPrefix: 'a:' })])
      await open(client).channel('news').publish('foreign');
    await open(await nodeRedis(1))
      .channel('news')
      .publish('one');
    await open(ioredis()).channel('news').publish('zero');
    expect([(await messages!.next()).value, (await ofDefault!.next()).value]).toEqual(['one', 'zero']);
  });

  test('a pool that hides its database holds locks, and needs a subscriber to publish', async () => {
    const pool = createClientPool({ url: `redis://${server.host}:${server.port}/3` });
    await pool.connect();
    onTestFinished(() => pool.destroy());
    expect(
      await open(pool)
        .lock('x')
        .run(() => 'held'),
    ).toBe('held');
    await expect(open(pool).channel('news').publish(1)).rejects.toThrow('its database 3');
    await open(pool, { subscriber: await nodeRedis(3) })
      .channel('news')
      .publish(1);
  });

  test.each(['volatile-lru', 'allkeys-lru'])('with %s, caches and channels work, and locks do not', async (policy) => {
    const port = await serverWith('--maxmemory', '50mb', '--maxmemory-policy', policy);
    let loads = 0;
    const newCache = () => open(ioredis({ port })).cache('rates', () => ++loads, { freshMs: 60_000 });
    const shared = open(ioredis({ port }));
    await shared.prepare();
    await shared.channel('prices').publish(3);
    expect([await newCache().get('EUR'), await newCache().get('EUR')]).toEqual([1, 1]);
    await newCache().invalidate('EUR');
    expect([await newCache().get('EUR'), await newCache().get('EUR')]).toEqual([2, 2]);
    await expect(shared.lock('x').tryAcquire()).rejects.toMatchObject(REFUSED);
    await expect(shared.prepare()).rejects.toMatchObject(REFUSED);
  });

  test.each(['values', 'revisions'])('a record is missing, and can be created, if its %s are evicted', async (hash) => {
    const { records } = open(ioredis(), { prefix: hash }).backend;
    await records.put('cache/rates/EUR', Uint8Array.of(1), 0n);
    await ioredis().del(`{${hash}}:${hash}`);
    expect(await records.get('cache/rates/EUR')).toBeUndefined();
    expect(await records.put('cache/rates/EUR', Uint8Array.of(2), 0n)).toMatchObject({ stored: true });
  });

  test('a refusal comes from prepare() if the feature was declared, and otherwise from its worker', async () => {
    const port = await serverWith('--appendonly', 'no');
    const [early, late] = [open(ioredis({ port })), open(ioredis({ port }))];
    early.queue('q');
    await expect(early.prepare()).rejects.toThrow('set appendonly to yes');
    late.lock('x');
    await late.prepare();
    expect(() => late.queue('q').work(() => {})).toThrow('set appendonly to yes');
    expect(() => late.workflow('w', async () => {}).work()).toThrow('set appendonly to yes');
    expect(() => late.stream('s').consume('g', () => {})).toThrow('set appendonly to yes');
    await ioredis({ port }).config('SET', 'appendonly', 'yes');
    await early.prepare();
    await early
      .queue('q')
      .work(() => {})
      .stopWhenEmpty();
  });

  test('the advice to accept a server works as an option of openBackend(), and in its URL', async () => {
    const port = await serverWith('--appendonly', 'no', '--maxmemory', '50mb', '--maxmemory-policy', 'allkeys-lru');
    const add = async (query: string, options = {}): Promise<unknown> => {
      await using shared = await openBackend(`redis://127.0.0.1:${port}${query}`, options);
      return await shared.queue('q').add(1);
    };
    await expect(add('')).rejects.toThrow("{ eviction: 'accept' }, or ?eviction=accept");
    await expect(add('?eviction=accept')).rejects.toThrow("{ persistence: 'accept' }, or ?persistence=accept");
    await add('', { eviction: 'accept', persistence: 'accept' });
    await add('?eviction=accept&persistence=accept');
  });

  test('a sharded queue works on a cluster with automatic pipelines, beside commands of the application', async () => {
    const cluster = await RedisCluster.start(program!);
    onTestFinished(() => cluster.stop());
    const client = new Cluster([{ host: '127.0.0.1', port: cluster.port }], { enableAutoPipelining: true });
    onTestFinished(() => client.disconnect());
    const queue = open(client).queue('emails', { shards: 6 });
    queue.work(() => 'sent', { pollMs: 20 });
    for (let i = 0; i < 50; i++) await Promise.all([client.get(`key ${i}`), sleep(2)]);
    const ids = await Promise.all(Array.from({ length: 12 }, (_, i) => queue.add(i)));
    expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual(ids.map(() => 'sent'));
  });
});
