/** Claims that wait in Redis and in a Quorate node. `resources/round-trips.test.ts` counts what they save. */

import { type Client, connect, toText } from '@quorate/cluster/client';
import { type RedisClient, redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { Cluster, Redis } from 'ioredis';
import { createClient, createClientPool, createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ProcessCluster } from '../chaos/process-cluster.ts';
import { RedisCluster } from '../servers/redis-cluster.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { openCluster, openRedis } from './crashes/stalls.fixture.ts';
import { HOUR_MS, WAIT } from './suites/queue-store.fixture.ts';
import { testWaitingClaims } from './suites/waiting-claims.fixture.ts';

const [program] = redisPrograms();

async function sumOf(servers: readonly RedisServer[], field: string): Promise<number> {
  const infos = await Promise.all(servers.map((server) => server.ask('info', 'clients')));
  return infos.reduce((sum, info) => sum + Number(new RegExp(`${field}:(\\d+)`).exec(info)![1]), 0);
}

describe.skipIf(program === undefined)('Redis', () => {
  let server: RedisServer;
  let cluster: RedisCluster;
  beforeAll(async () => {
    [server, cluster] = await Promise.all([RedisServer.start(program!), RedisCluster.start(program!)]);
  });
  afterAll(() => Promise.all([server?.stop(), cluster?.stop()]));

  testWaitingClaims({ address: () => server, open: openRedis, waiting: () => sumOf([server], 'blocked_clients') });

  const keyPrefix = 'shop:';
  const url = (port: number): string => `redis://127.0.0.1:${port}`;
  const clients: Record<string, () => RedisClient | Promise<RedisClient>> = {
    ioredis: () => new Redis(server.port, { keyPrefix, db: 2, enableAutoPipelining: true }),
    'a cluster of ioredis': () => new Cluster([{ host: '127.0.0.1', port: cluster.port }], { keyPrefix }),
    'node-redis': () => createClient({ url: url(server.port), keyPrefix, database: 3 }).connect(),
    'a pool of node-redis': () =>
      createClientPool({ url: url(server.port), keyPrefix }, { maximum: 1 }).connect() as Promise<RedisClient>,
    'a cluster of node-redis': () => createCluster({ rootNodes: [{ url: url(cluster.port) }], keyPrefix }).connect(),
  };

  test.each(Object.entries(clients))('with %s, a claim waits on a connection of its own', async (name, open) => {
    const client = await open();
    onTestFinished(() => void (Object(client).destroy ?? Object(client).disconnect).call(client));
    await using shared = redis(client);
    const queue = shared.queue<number>(name);
    const servers = name.includes('cluster') ? cluster.nodes : [server];
    const blocked = () => sumOf(servers, 'blocked_clients');
    const worker = queue.work(() => {}, { pollMs: HOUR_MS });
    await vi.waitFor(async () => expect(await blocked()).toBe(1), WAIT);
    // The job must be claimed before the next request. A wait that is just timing out can miss it.
    await using other = redis(client);
    await vi.waitFor(async () => {
      const id = await other.queue(name).add(1);
      expect((await other.queue(name).get(id))!.state).not.toBe('waiting');
    });
    await worker.stop();
    expect(await blocked()).toBe(0);
  });

  test('a stopped worker has closed its connection', async () => {
    const own = await RedisServer.start(program!);
    const { shared, close } = openRedis(own.port);
    onTestFinished(() => close().then(() => own.stop()));
    const worker = shared.queue('jobs').work(() => {});
    await vi.waitFor(async () => expect(await sumOf([own], 'blocked_clients')).toBe(1), WAIT);
    await worker.stop();
    // One is the application's, and one asks.
    await vi.waitFor(async () => expect(await sumOf([own], 'connected_clients')).toBe(2), WAIT);
  });

  test('a job wakes only one of the idle workers', async () => {
    const own = await RedisServer.start(program!);
    const [client, subscriber] = [new Redis(own.port), new Redis(own.port)];
    onTestFinished(() => {
      for (const each of [client, subscriber]) each.disconnect();
      return own.stop();
    });
    await using shared = redis(client, { subscriber });
    const queue = shared.queue('jobs');
    let handled = Promise.withResolvers<void>();
    const handle = (): void => handled.resolve();
    for (let n = 0; n < 3; n++) queue.work(handle, { pollMs: HOUR_MS });
    const scriptsWhenIdle = async (): Promise<number> => {
      await vi.waitFor(async () => expect(await sumOf([own], 'blocked_clients')).toBe(3), WAIT);
      return Number(/evalsha:calls=(\d+)/.exec(await client.info('commandstats'))![1]);
    };
    // Timeouts of waits and maintenance add to some of the counts.
    const counts: number[] = [];
    for (let n = 0; n < 15; n++) {
      const before = await scriptsWhenIdle();
      handled = Promise.withResolvers();
      await Promise.all([queue.add(n), handled.promise]);
      counts.push((await scriptsWhenIdle()) - before);
    }
    // These are the add, the claim, the settlement, and a further claim if the handler takes over a millisecond.
    expect(counts.toSorted((a, b) => a - b)[4]).toBeLessThanOrEqual(4);
  });

  test('a user that may not block still gets its jobs, and does not keep trying', async () => {
    await server.ask('acl', 'setuser', 'app', 'on', '>hush', '~*', '&*', '+@all', '-@blocking');
    const client = new Redis(server.port, { username: 'app', password: 'hush' });
    onTestFinished(() => client.disconnect());
    await using shared = redis(client);
    const queue = shared.queue<number>('unblocked');
    const refusals = async () => Number(/blpop:.*rejected_calls=(\d+)/.exec(await client.info('commandstats'))?.[1]);
    queue.work(({ data }) => data);
    await vi.waitFor(async () => expect(await refusals()).toBeGreaterThan(0), WAIT);
    for (let data = 0; data < 20; data++) expect(await queue.result(await queue.add(data))).toBe(data);
    expect(await refusals()).toBeLessThan(6);
  });
});

describe('a Quorate node', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let cluster: ProcessCluster;
  let client: Client;
  const address = () => ({ host: '127.0.0.1', port: cluster.nodes[0]!.port });
  beforeAll(async () => {
    cluster = await ProcessCluster.start(1);
    client = await connect({ env, endpoints: [address()] });
  });
  afterAll(async () => {
    await client?.close();
    await cluster?.[Symbol.asyncDispose]();
    env[Symbol.dispose]();
  });

  /** Counts the claims that can still be given a job. */
  async function waiting(): Promise<number> {
    const { kvs } = await client.range({ prefix: 'quorate/queue/1/' });
    const revisions = new Map(kvs.map(({ key, modRevision }) => [toText(key), modRevision]));
    return kvs.filter(({ key, value }) => {
      const [queue, claim] = toText(key).split('/waiting/');
      if (claim === undefined) return false;
      const { wake, until } = JSON.parse(toText(value).replace(/^v\d+/, ''));
      return wake === (revisions.get(`${queue}/wake`) ?? 0) && until > Date.now();
    }).length;
  }

  testWaitingClaims({ address, open: openCluster, waiting });
});
