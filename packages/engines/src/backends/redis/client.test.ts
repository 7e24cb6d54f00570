import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { certificateFault } from '../net/certificates.ts';
import { connectionsOf } from './client.ts';
import { type NodeRedisClient, type RedisClient, redis } from './index.ts';

const MEMORY = 'maxmemory:0\r\nmaxmemory_policy:noeviction\r\n';
/** Leaves out the script that checks persistence. */
const UNCHECKED = { persistence: 'accept' } as const;

/** A fake client of `redis` whose server reports this memory configuration, and then replies as instructed. */
function clientOf(memory: string, answer: () => Promise<unknown> = async () => 1): NodeRedisClient {
  const evalSha = (_sha1: string, { arguments: args }: { arguments: string[] }) =>
    args.length === 0 ? Promise.resolve(memory) : answer();
  return { eval: () => Promise.reject(new Error('never')), evalSha };
}

test.each(["READONLY You can't write against a read only replica.", 'ERR Script attempted to access a non local key'])(
  'a cluster client that sent a script to a replica is made to refresh its slots: %s',
  async (message) => {
    const renameNX = vi.fn(() => Promise.reject(new Error('ERR no such key')));
    const cluster = { ...clientOf(MEMORY, () => Promise.reject(new Error(message))), masters: [], renameNX };
    await expect(redis(cluster, UNCHECKED).backend.leases.renew('x', 1n, 1)).rejects.toMatchObject({
      code: 'unavailable',
    });
    const [[from, to]] = renameNX.mock.calls as unknown as [[string, string]];
    expect([from, to]).toEqual([expect.stringContaining('x'), from]);
  },
);

test.each([
  ['nothing', undefined],
  ['an address', 'redis://localhost'],
  ['a function, which has a `call` of its own,', () => {}],
  ['a client without evalSha', { eval: async () => 1 }],
])('%s is refused, with a list of the supported clients', (_what, client) => {
  expect(() => redis(client as never)).toThrow('client must be a Redis or Cluster of ioredis');
});

test('a subscriber without subscribe() is refused with advice', () => {
  const subscriber = clientOf(MEMORY) as never;
  expect(() => redis(clientOf(MEMORY), { subscriber })).toThrow('subscriber must be a client from duplicate()');
});

test.each(['', 'a}', '{a'])(
  'the prefix %j is refused, because a cluster could not keep its keys together',
  (prefix) => {
    expect(() => redis(clientOf(MEMORY), { prefix })).toThrow('prefix must be a non-empty string without braces');
  },
);

test.each([
  ['READONLY You can’t write against a read only replica.', 'unavailable', 'not-applied'],
  ['ERR Error running script (call to f_0): @user_script:1: -OOM command not allowed', 'unavailable', 'not-applied'],
  ['ERR max number of clients reached', 'unavailable', 'not-applied'],
  ['ERR Script attempted to execute a write command while the cluster is down and readonly', 'unavailable', 'unknown'],
  ['ERR Script attempted to access a slot not served', 'unavailable', 'unknown'],
  ['connect ECONNREFUSED 127.0.0.1:6379', 'unavailable', 'unknown'],
  ['ERR Connection timed out', 'unavailable', 'unknown'],
  ['Socket closed unexpectedly', 'unavailable', 'unknown'],
  ['WRONGTYPE Operation against a key holding the wrong kind of value', 'refused', 'not-applied'],
  ['All the keys in a pipeline command should belong to the same slot', 'refused', 'not-applied'],
  ['Connection in subscriber mode, only subscriber commands may be used', 'refused', 'not-applied'],
  ['MOVED 3999 127.0.0.1:6381', 'refused', 'not-applied'],
])('the error “%s” is %s', async (message, code, outcome) => {
  const client = clientOf(MEMORY, () => Promise.reject(new Error(message)));
  await expect(redis(client).backend.leases.renew('x', 1n, 1)).rejects.toMatchObject({ code, outcome });
});

test.each(['one server', 'a cluster'])(
  'a call that ioredis drops is rejected, but not one that waits for a connection: %s',
  async (kind) => {
    const call = vi.fn(async (): Promise<unknown> => MEMORY);
    const options = { autoResendUnfulfilledCommands: false };
    const connection = Object.assign(new EventEmitter(), { call, status: 'ready', options });
    const cluster = {
      call,
      options: { redisOptions: options, clusterNodeRetryStrategy: () => 1 },
      nodes: () => [connection],
    };
    const client = kind === 'a cluster' ? cluster : connection;
    const { leases } = redis(client).backend;
    await leases.renew('x', 1n, 1);
    const answers: ((answer: number) => void)[] = [];
    call.mockImplementation(() => new Promise((resolve) => answers.push(resolve)));
    const dropped = leases.renew('x', 1n, 1);
    await vi.waitFor(() => expect(answers).toHaveLength(1));
    connection.emit('close');
    await expect(dropped).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
    const waiting = leases.renew('x', 1n, 1);
    await vi.waitFor(() => expect(answers).toHaveLength(2));
    connection.emit('close');
    answers[1]!(1);
    expect(await waiting).toBe(true);
  },
);

test('a script that the server does not know is sent in full', async () => {
  const sent: string[] = [];
  const client: RedisClient = {
    async call(command, ...args) {
      if (args.length === 3) return MEMORY;
      sent.push(command);
      if (command === 'evalsha') throw new Error('NOSCRIPT No matching script. Please use EVAL.');
      return 1;
    },
  };
  expect(await redis(client, UNCHECKED).backend.leases.renew('x', 1n, 1)).toBe(true);
  expect(sent).toEqual(['evalsha', 'eval']);
});

test('a server that may evict any key is refused, until that is changed or accepted', async () => {
  let policy = 'allkeys-lru';
  const client = clientOf('');
  const { evalSha } = client;
  client.evalSha = async (sha1, options) =>
    options.arguments.length === 0 ? `maxmemory:1000\r\nmaxmemory_policy:${policy}\r\n` : evalSha(sha1, options);
  const shared = redis(client);
  shared.store('carts');
  const renew = (): Promise<boolean> => shared.backend.leases.renew('x', 1n, 1);
  await expect(shared.prepare()).rejects.toThrow('set its maxmemory-policy to noeviction, not allkeys-lru');
  await expect(renew()).rejects.toMatchObject({ code: 'refused', retryable: false });
  await redis(client, { eviction: 'accept' }).prepare();
  policy = 'noeviction';
  expect(await renew()).toBe(true);
});

test('a server that may evict locks is refused, unless a warning is requested', async () => {
  const client = clientOf('maxmemory:1000\r\nmaxmemory_policy:volatile-lru\r\n');
  await expect(redis(client).lock('x').tryAcquire()).rejects.toThrow('evicts held locks');
  const onWarning = vi.fn();
  await redis(client, { eviction: 'warn', onWarning }).prepare();
  expect(onWarning).toHaveBeenCalledOnce();
});

test('every primary of a cluster is checked for eviction, through both clients', async () => {
  const replies = [MEMORY, 'maxmemory:1000\r\nmaxmemory_policy:allkeys-lru\r\n'];
  const nodes = replies.map((reply, port) => ({
    address: `node:${port}`,
    options: { host: 'node', port },
    call: async () => reply,
    sendCommand: async () => reply,
  }));
  const ioredis = { isCluster: true, call: async () => MEMORY, nodes: () => nodes };
  const nodeRedis = { ...clientOf(MEMORY), masters: nodes, nodeClient: async (node: object) => node };
  for (const client of [ioredis, nodeRedis])
    await expect(redis(client).lock('x').tryAcquire()).rejects.toThrow('node node:1 evicts');
});

test.each([
  ['in callback mode', new (class RedisLegacyClient {})(), 'client is in legacy callback mode'],
  ['of redis 4', { commandOptions() {} }, 'version 5 or later of redis'],
  ['for a cluster of redis 4', { getSlotMaster() {} }, 'version 5 or later of redis'],
  ['of ioredis 5 with automatic pipelines', { isCluster: true, options: { enableAutoPipelining: true } }, 'version 6'],
])('a client %s is refused', (_what, marks, message) => {
  expect(() => redis(Object.assign(marks, clientOf(MEMORY)))).toThrow(message);
});

test.each([Object.assign(new Error('The client is closed'), { name: 'ClientClosedError' }), new Error('WRONGPASS no')])(
  'the eviction check is repeated if it could not reach the server: %s',
  async (error) => {
    const client = clientOf('maxmemory:1000\r\nmaxmemory_policy:allkeys-lru\r\n');
    const asking = vi.spyOn(client, 'evalSha').mockRejectedValue(error);
    const shared = redis(client);
    await expect(shared.prepare()).rejects.toThrow(error.message);
    asking.mockRestore();
    await expect(shared.lock('x').tryAcquire()).rejects.toThrow('not allkeys-lru');
  },
);

test('a user that may not check the eviction policy gets a warning, and is served', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const client = clientOf(MEMORY);
  vi.spyOn(client, 'evalSha').mockRejectedValue(new Error("NOPERM this user has no permissions to run 'info'"));
  await redis(client).prepare();
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining('cannot check the eviction policy'), { code: 'QUORATE_REDIS_EVICTION' }],
  ]);
});

test('a command that lands in a MULTI of the application has an unknown outcome', async () => {
  const { leases } = redis(clientOf(MEMORY, async () => 'QUEUED')).backend;
  await expect(leases.renew('x', 1n, 1)).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
});

test('a URL passed instead of a client is shown without its password', () => {
  expect(() => redis('redis://app:secret@db' as never)).toThrow("not 'redis://…@db'");
  expect(() => redis('db?password=secret' as never)).toThrow("not 'db?password=…'");
});

test('a refused certificate is not mistaken for a missing permission to check eviction', async () => {
  const client = clientOf('maxmemory:1\r\nmaxmemory_policy:allkeys-lru\r\n');
  const asked = vi
    .spyOn(client, 'evalSha')
    .mockRejectedValue(certificateFault('Redis', 'db', { code: 'CERT_UNTRUSTED' }));
  const shared = redis(client);
  await expect(shared.prepare()).rejects.toThrow('certificate');
  asked.mockRestore();
  await expect(shared.lock('x').tryAcquire()).rejects.toThrow('noeviction');
});

test('the Sentinel client of redis is not trusted to keep the order of calls', () => {
  const clients = [clientOf(MEMORY), { ...clientOf(MEMORY), getSentinelNode() {} }];
  expect(clients.map(connectionsOf)).toEqual(['one', 'several']);
});

test.each([
  ['ready', [], 'not-applied'],
  ['ready', ['close', 'ready'], 'unknown'],
  ['connecting', ['close', 'ready'], 'not-applied'],
  ['connecting', ['ready', 'close', 'ready'], 'unknown'],
])('a command sent while %s, and refused after %j, is %s', async (status, events, outcome) => {
  for (const isCluster of [false, true]) {
    const refuse = async (): Promise<never> => {
      for (const event of events) server.emit(event);
      throw new Error('LOADING the data');
    };
    const server = Object.assign(new EventEmitter(), clientOf(MEMORY, refuse), { status });
    const client = isCluster ? { ...clientOf(MEMORY, refuse), status, nodes: () => [server] } : server;
    await expect(redis(client, UNCHECKED).backend.leases.renew('x', 1n, 1)).rejects.toMatchObject({ outcome });
  }
});

test('close accepts a timeout of 0', async () => {
  await expect(redis(clientOf(MEMORY)).close({ timeoutMs: 0 })).resolves.toBeUndefined();
});

test.each(['ASK', 'MOVED'])(
  'a cluster client that fails with %s during a slot migration is unavailable',
  async (code) => {
    const cluster = { ...clientOf(MEMORY, () => Promise.reject(new Error(`${code} 1 127.0.0.1:1`))), masters: [] };
    await expect(redis(cluster).backend.leases.renew('x', 1n, 1)).rejects.toMatchObject({ code: 'unavailable' });
  },
);
