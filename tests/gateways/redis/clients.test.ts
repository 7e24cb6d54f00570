/** Tests common Redis client libraries against three nodes. */
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RedisNodes, startRedisNodes } from './nodes.fixture.ts';

let nodes: RedisNodes;
let ports: readonly number[];

beforeAll(async () => {
  nodes = await startRedisNodes();
  ports = nodes.ports;
});

afterAll(() => nodes[Symbol.asyncDispose]());

test('ioredis writes on one node and reads on another', async () => {
  const [one, other] = [new Redis(ports[0]!), new Redis(ports[2]!)];
  expect(await one.set('user:1', 'ada')).toBe('OK');
  await one.pipeline().hset('cart', { tea: '1', milk: '2' }).incr('visits').exec();
  expect(await one.multi().rpush('list', 'a', 'b').lrange('list', 0, -1).exec()).toEqual([
    [null, 2],
    [null, ['a', 'b']],
  ]);
  await expect.poll(() => other.get('user:1')).toBe('ada');
  await expect.poll(() => other.hgetall('cart')).toEqual({ tea: '1', milk: '2' });
  const keys: string[] = [];
  for await (const some of other.scanStream({ match: '*' })) keys.push(...(some as string[]));
  expect(keys.sort()).toEqual(['cart', 'list', 'user:1', 'visits']);
  one.disconnect();
  other.disconnect();
});

test('node-redis receives on one node what is published on another', async () => {
  const [publisher, subscriber] = [0, 1].map((i) => createClient({ url: `redis://127.0.0.1:${ports[i]}` })) as [
    ReturnType<typeof createClient>,
    ReturnType<typeof createClient>,
  ];
  await Promise.all([publisher.connect(), subscriber.connect()]);
  const received: string[] = [];
  await subscriber.subscribe('prices', (message) => received.push(message));
  await publisher.publish('prices', 'tea 3');
  await expect.poll(() => received).toEqual(['tea 3']);
  await publisher.zAdd('scores', [{ value: 'ann', score: 2.5 }]);
  expect(await publisher.zRangeWithScores('scores', 0, -1)).toEqual([{ value: 'ann', score: 2.5 }]);
  await Promise.all([publisher.close(), subscriber.close()]);
});

test('cluster clients discover all nodes from one seed', async () => {
  const at = { host: '127.0.0.1', port: ports[1]! };
  const ioredis = new Cluster([at]);
  await ioredis.set('cluster:1', 'ada');
  expect(ioredis.nodes('master')).toHaveLength(3);
  const redis = createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${at.port}` }] });
  await redis.connect();
  expect(redis.masters).toHaveLength(3);
  await expect.poll(() => redis.get('cluster:1')).toBe('ada');
  expect(await redis.mGet(['{cart}1', '{cart}2'])).toEqual([null, null]);
  ioredis.disconnect();
  redis.destroy();
});

test('an item moved between keys on one node is always in one of them on another node', async () => {
  const [one, other] = [new Redis(ports[0]!), new Redis(ports[1]!)];
  await one.multi().set('move:a', 1).rpush('move:list:a', 1).sadd('move:set:a', 1).exec();
  await expect.poll(() => other.exists('move:a', 'move:list:a', 'move:set:a')).toBe(3);
  let isMoving = true;
  const moves = (async () => {
    for (let round = 0; round < 100; round++) {
      const [from, to] = round % 2 === 0 ? ['a', 'b'] : ['b', 'a'];
      await one.rename(`move:${from}`, `move:${to}`);
      await one.lmove(`move:list:${from}`, `move:list:${to}`, 'LEFT', 'RIGHT');
      await one.smove(`move:set:${from}`, `move:set:${to}`, 1);
    }
    isMoving = false;
  })();
  const seen = new Set<string>();
  while (isMoving) {
    const names = ['', 'list:', 'set:'].map((kind) => [`move:${kind}a`, `move:${kind}b`] as const);
    seen.add(String(await Promise.all(names.map((pair) => other.exists(...pair)))));
  }
  await moves;
  expect([...seen]).toEqual(['1,1,1']);
  for (const client of [one, other]) client.disconnect();
});
