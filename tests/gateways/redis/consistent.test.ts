/** Tests the strongly consistent keys of the Redis gateway, whose changes are serialised across all nodes. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { coreError } from '@quorate/cluster/core';
import { Redis } from 'ioredis';
import { RateLimiterRedis, type RateLimiterRes } from 'rate-limiter-flexible';
import { createClient, WatchError } from 'redis';
import Redlock from 'redlock';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { MemoryCore } from '../memory-core.fixture.ts';
import { type RedisNodes, startRedisNodes } from './nodes.fixture.ts';

const core = new MemoryCore();
let nodes: RedisNodes;
let clients: readonly [Redis, Redis];

beforeAll(async () => {
  nodes = await startRedisNodes(2, core.core);
  clients = nodes.ports.map((port) => new Redis(port)) as [Redis, Redis];
});

afterAll(async () => {
  for (const client of clients) client.disconnect();
  await nodes[Symbol.asyncDispose]();
  core[Symbol.dispose]();
});

/** Runs the commands and returns each one's reply or error. */
async function answers(client: Redis, ...lines: readonly string[]): Promise<unknown[]> {
  const received: unknown[] = [];
  for (const line of lines) {
    const [name, ...args] = line.split(' ');
    received.push(await client.call(name!, ...args).catch(({ message }: Error) => message));
  }
  return received;
}

test('only one of many clients acquires a lock, and the lock expires', async () => {
  const key = 'consistent:lock';
  const tries = Array.from({ length: 20 }, (_, i) => clients[i % 2]!.set(key, String(i), 'PX', 1000, 'NX'));
  const taken = await Promise.all(tries);
  expect(taken.filter((answer) => answer === 'OK')).toHaveLength(1);
  expect(await clients[1].get(key)).toBe(String(taken.indexOf('OK')));
  await expect.poll(() => clients[1].set(key, 'next', 'EX', 100, 'NX'), { timeout: 10_000 }).toBe('OK');
  expect(await clients[0].ttl(key)).toBe(100);
});

test.each([
  ['TTL consistent:renewed', 600],
  ['EXPIRE consistent:renewed 900', 1],
])('a key that another client renews during %s still exists', async (line, expected) => {
  await clients[0].set('consistent:renewed', 'me', 'EX', 100);
  const status = vi.spyOn(core.core, 'leaseStatus').mockImplementationOnce(async (id) => {
    await clients[1].set('consistent:renewed', 'me', 'EX', 600);
    await expect.poll(async () => (await core.core.leaseStatus(id)).remainingSeconds).toBe(-1);
    return core.core.leaseStatus(id);
  });
  expect(await answers(clients[0], line)).toEqual([expected]);
  status.mockRestore();
});

test('a write interrupted by a leader change is reported as an unknown outcome', async () => {
  const write = vi.spyOn(core.core, 'write');
  write.mockRejectedValueOnce(coreError('unavailable', { outcome: 'unknown' }));
  write.mockRejectedValueOnce(coreError('leader-changed', { outcome: 'unknown' }));
  write.mockRejectedValueOnce(coreError('no-leader'));
  expect(await answers(clients[0], ...Array<string>(3).fill('INCR consistent:lost'))).toEqual([
    'ERR outcome unknown: no response arrived, and the request may have been applied',
    'ERR outcome unknown: leader changed',
    'ERR no leader',
  ]);
  write.mockRestore();
});

test('strings, numbers and expiry behave as in Redis', async () => {
  expect(
    await answers(
      clients[0],
      ...['SET consistent:a x EX 50', 'SET consistent:a y XX KEEPTTL GET', 'TTL consistent:a', 'PERSIST consistent:a'],
      ...['TTL consistent:a', 'EXPIRE consistent:a 20', 'TTL consistent:a', 'RENAME consistent:a consistent:b'],
      ...[
        'TTL consistent:b',
        'APPEND consistent:b z',
        'MGET consistent:a consistent:b',
        'RENAMENX consistent:b consistent:b',
      ],
      ...['MSETNX consistent:c 1 consistent:d 2', 'MSETNX consistent:c 3 consistent:e 4', 'INCRBY consistent:d 5'],
      ...[
        'SETNX consistent:e 1',
        'PEXPIRE consistent:e 0',
        'EXISTS consistent:b consistent:c consistent:d consistent:e',
      ],
      ...['INCR consistent:b', 'DEL consistent:b consistent:c consistent:d', 'TYPE consistent:b'],
    ),
  ).toEqual([
    ...['OK', 'x', 50, 1, -1, 1, 20, 'OK', 20, 2, [null, 'yz'], 0, 1, 0, 7, 1, 1, 3],
    ...['ERR value is not an integer or out of range', 3, 'none'],
  ]);
});

test('concurrent increments on all nodes are serialised', async () => {
  const counts = await Promise.all(Array.from({ length: 30 }, (_, i) => clients[i % 2]!.incr('consistent:n')));
  expect(counts.sort((a, b) => a - b)).toEqual(Array.from({ length: 30 }, (_, i) => i + 1));
});

test('a transaction runs only if its watched keys are unchanged', async () => {
  const [one, other] = clients;
  await one.set('consistent:money', 5);
  await one.watch('consistent:money');
  await other.decr('consistent:money');
  expect(await one.multi().set('consistent:money', 0).exec()).toBeNull();
  await one.watch('consistent:money', 'consistent:none');
  expect(await one.multi().decr('consistent:money').get('consistent:money').exec()).toEqual([
    [null, 3],
    [null, '3'],
  ]);
  const script = 'redis.call("incr", KEYS[1]) redis.call("incr", KEYS[1])';
  const key = 'consistent:twice';
  expect(await one.multi().eval(script, 1, key).get(key).exec()).toEqual([
    [null, null],
    [null, '2'],
  ]);
  expect((await one.multi().eval(`${script} error('no')`, 1, key).incr(key).exec())![1]).toEqual([null, 3]);
  const client = createClient({ url: `redis://127.0.0.1:${nodes.ports[0]}` });
  await client.connect();
  await client.watch('consistent:money');
  await other.decr('consistent:money');
  await expect(client.multi().set('consistent:money', 9).exec()).rejects.toThrow(WatchError);
  client.destroy();
});

test('commands that need consistency are rejected for other keys, and the error names the required prefix', async () => {
  const [client] = clients;
  for (const line of ['SET a x NX', 'SETNX a x', 'MSETNX a 1 b 2', 'RENAMENX a b', 'WATCH a'])
    expect(await answers(client, line), line).toEqual([
      expect.stringMatching(/start the key with 'consistent:', or use/),
    ]);
  expect(await answers(client, 'HSET consistent:h a b', 'MGET consistent:a b', 'KEYS consistent:*')).toEqual([
    "ERR keys that start with 'consistent:' hold only strings and numbers, and do not support HSET",
    "ERR keys that start with 'consistent:' cannot be mixed with other keys in one command",
    [],
  ]);
  expect(await answers(client, 'MULTI', 'SET a 1', 'SET consistent:a 1', 'EXEC', 'EXISTS a')).toEqual([
    ...['OK', 'QUEUED', 'QUEUED', expect.stringMatching(/^EXECABORT a transaction cannot use or watch both keys/), 0],
  ]);
  expect(await client.config('GET', 'consistent*')).toEqual(['consistent-prefixes', 'consistent:']);
  expect(await client.info('cluster')).toContain('consistent_prefixes:consistent:');
});

/** A lock of redlock 5. The installed type definitions are for version 4. */
interface Lock {
  extend(forMs: number): Promise<Lock>;
  release(): Promise<unknown>;
}
type Locks = new (
  clients: readonly Redis[],
  settings: object,
) => { acquire(names: readonly string[], forMs: number): Promise<Lock> };

test('redlock acquires, extends and releases locks, and a second client waits for the first', async () => {
  const [one, other] = clients.map((client) => new (Redlock as unknown as Locks)([client], { retryCount: 0 }));
  const names = ['consistent:job', 'consistent:report'];
  const lock = await one!.acquire(names, 10_000);
  await expect(other!.acquire(names.slice(1), 10_000)).rejects.toThrow(/quorum/);
  const extended = await lock.extend(20_000);
  expect(await clients[1].pttl(names[0]!)).toBeGreaterThan(10_000);
  await extended.release();
  await (await other!.acquire(names, 10_000)).release();
  expect(await clients[0].exists(names)).toBe(0);
});

test('rate-limiter-flexible counts exactly across all nodes', async () => {
  const limiters = clients.map(
    (storeClient) => new RateLimiterRedis({ storeClient, keyPrefix: 'consistent:limit', points: 10, duration: 100 }),
  );
  const tries = Array.from({ length: 12 }, (_, i) =>
    limiters[i % 2]!.consume('ada').catch((refusal: RateLimiterRes) => refusal),
  );
  const answers = await Promise.all(tries);
  expect(answers.map(({ consumedPoints }) => consumedPoints).sort((a, b) => a - b)).toEqual(tries.map((_, i) => i + 1));
  expect(answers.every(({ msBeforeNext }) => msBeforeNext > 90_000 && msBeforeNext <= 100_000)).toBe(true);
  expect(await limiters[0]!.delete('ada')).toBe(true);
  expect(await limiters[1]!.get('ada')).toBeNull();
});

test('a script is atomic, and can access only its declared keys', async () => {
  const [client] = clients;
  const run = (script: string, ...keys: string[]) =>
    client.eval(script, keys.length, ...keys).catch(({ message }: Error) => message);
  const key = 'consistent:s';
  expect(await run('redis.call("set", KEYS[1], 1) return redis.call("incr", KEYS[1])', key)).toBe(2);
  expect(await run('redis.call("set", KEYS[1], "x") return redis.call("incr", KEYS[1])', key)).toMatch(
    /not an integer/,
  );
  expect(await run('redis.call("set", KEYS[1], "x") return redis.pcall("incr", KEYS[1])', key)).toMatch(
    /not an integer/,
  );
  expect(await client.get(key)).toBe('x');
  expect(await run('return redis.call("get", "consistent:other")', key)).toMatch(/can only access its declared keys/);
  expect(await run('return redis.call("eval", "return 1", 1, KEYS[1])', key)).toMatch(
    /can only access its declared keys/,
  );
  expect(await run('return redis.call("hset", KEYS[1], 1, 2)', key)).toMatch(/only strings and numbers/);
  expect(await run('return redis.call("get")', key)).toMatch(/can only access its declared keys/);
  expect(await run('return redis.call("incr", KEYS[1])', 'elsewhere')).toMatch(
    /start the key with 'consistent:', or use/,
  );
  expect(await client.script('EXISTS', (await client.script('LOAD', 'return 1')) as string, 'none')).toEqual([1, 0]);
});

test('a connection that always has a pending command releases the completed ones', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const heldBytes = (): number => {
    // Buffers are freed only after the first collection.
    collect();
    collect();
    return process.memoryUsage().arrayBuffers;
  };
  const value = 'x'.repeat(50_000);
  await clients[0].set('consistent:busy', 'taken');
  const before = heldBytes();
  let count = 0;
  let grown: number | undefined;
  const callers = Array.from({ length: 16 }, async () => {
    while (grown === undefined) {
      await clients[0].set('consistent:busy', value, 'NX');
      if (++count === 1000) grown = heldBytes() - before;
    }
  });
  await Promise.all(callers);
  expect(grown).toBeLessThan(20e6);
});
