/** One queue with shards on a real Redis Cluster. */
import { setTimeout as pause } from 'node:timers/promises';
import { redis } from '@quorate/engines/redis';
import { Cluster, Redis } from 'ioredis';
import { createCluster } from 'redis';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { redisOrSkipped } from '../../servers/installed.fixture.ts';
import { RedisCluster } from '../../servers/redis-cluster.fixture.ts';
import { RedisServer } from '../../servers/redis-server.fixture.ts';

const SHARDS = { shards: 12 };
const KEYS = 200;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, number) => number);
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

const clients = {
  async ioredis(port: number, shardedSubscribers = false) {
    const client = new Cluster([{ host: '127.0.0.1', port }], { shardedSubscribers }).on('error', () => {});
    await client.ping();
    return { client, close: () => client.disconnect() };
  },
  async 'node-redis'(port: number) {
    const client = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }] }).on('error', () => {});
    await client.connect();
    return { client, close: () => client.destroy() };
  },
};

describe.each(redisOrSkipped())('%s', (program) => {
  function connectTo(node: RedisServer): Redis {
    const client = new Redis(node.port, node.host);
    onTestFinished(() => client.disconnect());
    return client;
  }

  async function start(driver: keyof typeof clients = 'ioredis') {
    const cluster = await RedisCluster.start(program);
    onTestFinished(() => cluster.stop());
    const open = async () => {
      const main = await clients[driver](cluster.port);
      const other = await clients[driver](cluster.port, true);
      const shared = redis(main.client, { subscriber: other.client, onWarning() {} });
      onTestFinished(async () => {
        await shared.close({ timeoutMs: 0 });
        main.close();
        other.close();
      });
      return shared;
    };
    return { cluster, nodes: cluster.nodes.map(connectTo), open };
  }

  const figures = (nodes: readonly Redis[], pattern: RegExp): Promise<number[]> =>
    Promise.all(nodes.map(async (node) => Number(pattern.exec(await node.info('all'))?.[1] ?? 0)));

  async function expectEvenGrowth(nodes: readonly Redis[], pattern: RegExp, during: () => Promise<unknown>) {
    const before = await figures(nodes, pattern);
    await during();
    const growth = (await figures(nodes, pattern)).map((after, at) => after - before[at]!);
    const shares = growth.map((each) => Math.round((100 * each) / sum(growth)));
    console.log(`${pattern.source}: ${shares.join('%, ')}%`);
    expect(Math.min(...shares)).toBeGreaterThanOrEqual(25);
    expect(Math.max(...shares)).toBeLessThanOrEqual(42);
  }

  test('each of three primaries gets a third of the commands and the memory', async () => {
    const { nodes, open } = await start();
    const queue = (await open()).queue('emails', SHARDS);
    const entry = (n: number) => ({ data: `${n}`.padEnd(500), key: n % 2 === 0 ? `${n % 2000}` : undefined });
    await expectEvenGrowth(nodes, /total_commands_processed:(\d+)/, async () => {
      await expectEvenGrowth(nodes, /used_memory:(\d+)/, async () => {
        for (const page of numbers(20)) await queue.addMany(numbers(1000).map((n) => entry(1000 * page + n)));
      });
      await queue.work(() => {}).stopWhenEmpty();
    });
    expect(await queue.counts()).toMatchObject({ completed: 20_000 });
  });

  test.each(Object.keys(clients))('%s is woken through sharded pub/sub', async (driver) => {
    const { nodes, open } = await start(driver as keyof typeof clients);
    const queue = (await open()).queue('emails', SHARDS);
    queue.work(({ data }) => data, { pollMs: 60_000 });
    const channels = async () => (await Promise.all(nodes.map((node) => node.call('pubsub', 'shardchannels')))).flat();
    await vi.waitFor(async () => expect(await channels()).toHaveLength(12), 10_000);
    for (const data of numbers(30)) expect(await queue.result(await queue.add(data), { waitMaxMs: 5000 })).toBe(data);
    expect(sum(await figures(nodes, /cmdstat_spublish:calls=(\d+)/))).toBeGreaterThanOrEqual(30);
    // An idle process also sends a message to itself, to test its subscription.
    expect(sum(await figures(nodes, /cmdstat_publish:calls=(\d+)/))).toBeLessThan(5);
  });

  test.each(Object.keys(clients))(
    'adding a fourth primary under load loses and reorders nothing: %s',
    async (driver) => {
      const { cluster, nodes, open } = await start(driver as keyof typeof clients);
      const ran = numbers(KEYS).map((): number[] => []);
      for (const shared of [await open(), await open()])
        shared.queue<number>('emails', SHARDS).work(({ key, data }) => void ran[Number(key)]!.push(data));
      const queue = (await open()).queue<number>('emails', SHARDS);
      const added = numbers(KEYS).map(() => 0);
      let isMoving = true;
      const produce = async (first: number): Promise<void> => {
        for (let key = first; isMoving; key = (key + 10) % KEYS) {
          const add = () => queue.add(added[key]!, { key: `${key}`, id: `${key} ${added[key]}` });
          await vi.waitFor(add, 30_000);
          added[key]!++;
        }
      };
      const producers = Promise.all(numbers(10).map(produce));
      await pause(500);
      const fourth = await addPrimary(cluster, nodes);
      await pause(500);
      isMoving = false;
      await producers;
      await vi.waitFor(async () => expect(await queue.counts()).toMatchObject({ completed: sum(added) }), 60_000);
      expect(ran).toEqual(added.map(numbers));
      expect(await fourth.keys('*:completed')).toHaveLength(3);
    },
  );

  /** Moves one shard of each primary to a new one, key by key, as `redis-cli --cluster reshard` does. */
  async function addPrimary(cluster: RedisCluster, nodes: readonly Redis[]): Promise<Redis> {
    const busPort = String((await freePorts(1))[0]);
    const server = await RedisServer.start(program, '--cluster-enabled', 'yes', '--cluster-port', busPort);
    onTestFinished(() => server.stop());
    await cluster.nodes[0]!.ask('cluster', 'meet', server.host, String(server.port), busPort);
    const target = connectTo(server);
    for (const node of [...nodes, target])
      await vi.waitFor(async () => expect(await node.cluster('INFO')).toMatch(/state:ok.*known_nodes:4/s), 20_000);
    const targetId = await target.cluster('MYID');
    for (const source of nodes) {
      const [meta] = await source.keys('{quorate/shard/*:meta');
      const slot = await source.cluster('KEYSLOT', meta!);
      await vi.waitFor(async () => target.cluster('SETSLOT', slot, 'IMPORTING', await source.cluster('MYID')), 20_000);
      await vi.waitFor(() => source.cluster('SETSLOT', slot, 'MIGRATING', targetId), 20_000);
      while ((await source.cluster('COUNTKEYSINSLOT', slot)) > 0) {
        const keys = await source.cluster('GETKEYSINSLOT', slot, 10);
        await source.call('migrate', server.host, server.port, '', 0, 10_000, 'keys', ...keys);
      }
      for (const node of [target, source]) await node.cluster('SETSLOT', slot, 'NODE', targetId);
    }
    return target;
  }
});
