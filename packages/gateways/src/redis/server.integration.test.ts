import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { type AuditEntry, CoreError, type CoreUsers } from '@quorate/cluster/core';
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { afterEach, expect, test, vi } from 'vitest';
import { Client } from './client.fixture.ts';
import { isNumber } from './data/numbers.ts';
import { type RedisGatewayOptions, startRedisGateway } from './server.ts';

let port = 0;
const nodes: DataNode[] = [];
const closing: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

const denied = new CoreError('permission-denied', 'denied');

/** Two users: `root`, and `ann`, who may write keys under `redis/ann:` and also read `redis/news`. */
const USERS = {
  enabled: true,
  authenticate: async (name: string, password: string) => {
    if (password !== `of ${name}`) throw new CoreError('wrong-password', 'wrong');
    return { name, generation: 1 };
  },
  as: ({ name }: { readonly name: string }) => {
    const unless = (isAllowed: boolean): CoreError | undefined => (name === 'root' || isAllowed ? undefined : denied);
    return {
      users: {
        objectionToAdministration: () => unless(false),
        objectionToReading: ({ key }: { readonly key: Uint8Array }) =>
          unless(/^redis\/(ann:|news$)/.test(Buffer.from(key).toString())),
        objectionToWriting: ({ key }: { readonly key: Uint8Array }) =>
          unless(Buffer.from(key).toString().startsWith('redis/ann:')),
      },
    };
  },
} as unknown as CoreUsers;

async function connected(options: Partial<RedisGatewayOptions> = {}): Promise<Client> {
  const env = createNodeEnv({ log: { level: 'error' } });
  const node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  nodes.push(node);
  const gateway = await startRedisGateway(env, node, { host: '127.0.0.1', port: 0, ...options });
  port = gateway.address.port;
  const client = new Client(gateway.address.port);
  closing.push(
    async () => env[Symbol.dispose](),
    () => node.stop(),
    () => gateway.close(),
    () => client.close(),
  );
  return client;
}

test('strings, numbers, hashes and sets behave as in Redis', async () => {
  const client = await connected();
  expect(await client.send('SET user:1 ada', 'GET user:1', 'GET user:2')).toBe('+OK\r\n$3\r\nada\r\n$-1\r\n');
  expect(await client.send('INCR n', 'INCRBY n 5', 'SET n 10', 'DECR n', 'GET n')).toBe(
    ':1\r\n:6\r\n+OK\r\n:9\r\n$1\r\n9\r\n',
  );
  expect(await client.send('HSET h a 1 b 2', 'HINCRBY h a 4', 'HDEL h b', 'HGETALL h')).toBe(
    ':2\r\n:5\r\n:1\r\n*2\r\n$1\r\na\r\n$1\r\n5\r\n',
  );
  expect(await client.send('SADD s x y', 'SREM s x', 'SMEMBERS s', 'TYPE s')).toBe(
    ':2\r\n:1\r\n*1\r\n$1\r\ny\r\n+set\r\n',
  );
});

test('a command that needs coordination fails and suggests an alternative', async () => {
  const client = await connected();
  expect(await client.send('SET lock me NX')).toMatch(/^-ERR this command needs coordination.* use a cluster lock/);
});

test('an expired key is absent, and the next write starts a new value', async () => {
  const client = await connected();
  expect(await client.send('SADD s old', 'PEXPIREAT s 1', 'EXISTS s', 'SADD s new', 'SMEMBERS s', 'TTL s')).toBe(
    ':1\r\n:1\r\n:0\r\n:1\r\n*1\r\n$3\r\nnew\r\n:-1\r\n',
  );
});

test('expired keys are deleted without being accessed', async () => {
  const client = await connected();
  await client.send('SET a text PX 1', 'SET b text');
  const held = (): string[] => nodes.at(-1)!.cells('quorate/redis').names;
  await expect.poll(held, { timeout: 10_000 }).toEqual(['b']);
});

test('replies keep the order of the commands when some take longer', async () => {
  const client = await connected();
  const commands = Array.from({ length: 6_000 }, (_, i) => [`SET k ${i}`, 'GET k']).flat();
  const expected = Array.from({ length: 6_000 }, (_, i) => `+OK\r\n$${String(i).length}\r\n${i}\r\n`);
  expect(await client.send(...commands)).toBe(expected.join(''));
});

test('a client over the connection limit is told which limit it reached', async () => {
  const client = await connected({ connectionsMax: 1 });
  await client.send('PING');
  const received = await new Promise<string>((resolve) => {
    let text = '';
    const socket = connect(port, '127.0.0.1');
    socket.on('data', (chunk) => {
      text += String(chunk);
    });
    socket.on('error', () => {}).on('close', () => resolve(text));
  });
  expect(received).toMatch(/^-ERR max number of clients reached: 1 clients .* raise connectionsMax/);
});

test('permissions are enforced, and commands pipelined behind AUTH wait for it', async () => {
  const client = await connected({ users: USERS });
  const root = 'AUTH root "of root"';
  expect(await client.send('GET a', 'AUTH root wrong', root)).toMatch(/^-NOAUTH .*\r\n-WRONGPASS .*\r\n\+OK\r\n$/);
  expect(await client.send('SET a 1', 'SET news tea', 'GET a')).toBe('+OK\r\n+OK\r\n$1\r\n1\r\n');
  const ann = await client.send(
    ...['AUTH ann "of ann"', 'SET ann:1 x', 'MGET ann:1 news', 'SCAN 0 MATCH ann:*', 'SUBSCRIBE ann:2', 'UNSUBSCRIBE'],
    ...['GET a', 'SET news 1', 'COPY news ann:3', 'SCAN 0', 'MONITOR', 'CLIENT KILL ID 1', 'FLUSHALL', 'PSUBSCRIBE a*'],
    ...['SINTERCARD 2 ann:1 a', 'ZUNIONSTORE ann:1 1 a', 'CONFIG GET save'],
  );
  const replies = ann.split(/\r\n(?=[-+*$:])/);
  expect(replies.slice(0, 2)).toEqual(['+OK', '+OK']);
  expect(replies.filter((answer) => answer.startsWith('-NOPERM'))).toHaveLength(10);
  expect(ann).toContain("-NOPERM denied: reading and writing 'redis/news'\r\n");
  expect(ann).toMatch(/\$4\r\nsave\r\n\$0\r\n\r\n$/);
});

test('MONITOR ends when its permission is revoked, and a throttled login is not reported as a wrong password', async () => {
  let mayWatch = true;
  const users = {
    enabled: true,
    async authenticate(name: string) {
      if (name === 'late') throw new CoreError('too-many-requests', 'etcdserver: too many requests');
      return { name, generation: 1 };
    },
    as: () => ({
      users: { objectionToAdministration: () => (mayWatch ? undefined : denied), objectionToReading: () => undefined },
    }),
  } as unknown as CoreUsers;
  const client = await connected({ users });
  expect(await client.send('AUTH late x', 'AUTH ann x')).toBe('-ERR too many requests\r\n+OK\r\n');
  const watcher = connect(port, '127.0.0.1').setEncoding('latin1');
  let received = '';
  watcher.on('data', (text) => {
    received += text;
  });
  watcher.write('AUTH bob x\r\nMONITOR\r\n');
  await expect.poll(() => received).toBe('+OK\r\n+OK\r\n');
  await client.send(String.raw`GET "public caf\xc3\xa9\x00\n\\"`);
  mayWatch = false;
  await client.send('GET secret');
  await expect.poll(() => watcher.readableEnded).toBe(true);
  expect([received.includes(String.raw`"public caf\xc3\xa9\x00\n\\"`), received.includes('secret')]).toEqual([
    true,
    false,
  ]);
});

test.each([
  ['AUTH root "of root"', '+OK\r\n:200000\r\n'],
  ['AUTH root wrong', 'the command exceeds 65536 bytes\r\n'],
])('the size limit of a command pipelined behind %s depends on its result', async (login, end) => {
  await connected({ users: USERS });
  const socket = connect(port, '127.0.0.1');
  const rest = login.endsWith('wrong') ? '' : `${'x'.repeat(200_000)}\r\nSTRLEN a\r\n`;
  socket.write(`PING\r\n${login}\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$200000\r\n${rest}`);
  if (rest !== '') socket.end();
  expect((await socket.toArray()).join('').slice(-end.length)).toBe(end);
});

test('INFO shows key and channel counts only to users who may run DBSIZE and PUBSUB', async () => {
  const client = await connected({ users: USERS });
  const root = await client.send('AUTH root "of root"', 'SET a 1', 'SET ann:1 1 EX 100', 'INFO');
  expect(root).toContain('db0:keys=2,expires=1,');
  expect(root).toContain('pubsub_channels:0');
  expect(await client.send('AUTH ann "of ann"', 'DBSIZE')).toContain('-NOPERM');
  const ann = await client.send('INFO', 'INFO keyspace', 'MULTI', 'INFO everything', 'EXEC');
  expect(ann).toContain('loading:0');
  expect(ann).not.toMatch(/db0:|keys=|pubsub_/);
});

test('blocked clients receive pushed items in arrival order', async () => {
  const client = await connected();
  const waiting = [new Client(port), new Client(port)] as const;
  const received = [waiting[0].send('BLPOP jobs none 0')];
  await expect.poll(() => client.send('INFO clients')).toContain('blocked_clients:1');
  received.push(waiting[1].send('BLMOVE jobs done LEFT RIGHT 0'));
  await expect.poll(() => client.send('INFO clients')).toContain('blocked_clients:2');
  expect(await client.send('RPUSH jobs a b c', 'LLEN jobs')).toBe(':3\r\n:1\r\n');
  expect(await received[0]).toBe('*2\r\n$4\r\njobs\r\n$1\r\na\r\n');
  expect(await received[1]).toBe('$1\r\nb\r\n');
  expect(await client.send('LRANGE done 0 -1', 'LRANGE jobs 0 -1')).toBe('*1\r\n$1\r\nb\r\n*1\r\n$1\r\nc\r\n');
  expect(await client.send('BLPOP none 0.01', 'MULTI', 'BLPOP none 0', 'EXEC')).toBe(
    '*-1\r\n+OK\r\n+QUEUED\r\n*1\r\n*-1\r\n',
  );
  expect(await client.send('BLMOVE none done LEFT LEFT 0.01')).toBe('*-1\r\n');
  for (const each of waiting) await each.close();
});

test('a client stays blocked on its other keys when one of them changes type', async () => {
  const [client, waiting] = [await connected(), new Client(port)];
  const received = waiting.send('BLPOP first second 0');
  await expect.poll(() => client.send('INFO clients')).toContain('blocked_clients:1');
  await client.send('SET first text', 'RPUSH second a');
  expect(await received).toBe('*2\r\n$6\r\nsecond\r\n$1\r\na\r\n');
  await waiting.close();
});

test('QUIT is answered before the connection closes, and later commands do not run', async () => {
  await connected();
  const socket = connect(port, '127.0.0.1').setEncoding('latin1');
  socket.write('QUIT\r\nPING\r\n');
  expect((await socket.toArray()).join('')).toBe('+OK\r\n');
});

test('each reply uses the protocol version that applied when its command ran', async () => {
  const client = await connected();
  expect(await client.send('HELLO 3', 'GETDEL none', 'HELLO 2', 'GET none')).toMatch(/^%7.*\n_\r\n\*14.*\$-1\r\n$/s);
});

test('messages are delivered by channel and by pattern', async () => {
  const client = await connected();
  const other = new Client(port);
  expect(await other.send('HELLO 3', 'SUBSCRIBE news', 'PSUBSCRIBE n*')).toContain('psubscribe');
  expect(await client.send('PUBLISH news tea', 'PUBSUB NUMPAT', 'PUBLISH other x')).toBe(':2\r\n:1\r\n:0\r\n');
  expect(await other.send('PING')).toBe(
    '>3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$3\r\ntea\r\n>4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$3\r\ntea\r\n+PONG\r\n',
  );
  await other.close();
});

test('Redis clients and application channels exchange non-ASCII messages', async () => {
  const client = await connected();
  const channel = nodes.at(-1)!.channel('café');
  const received = channel[Symbol.asyncIterator]();
  await client.send('PUBLISH café thé', 'HELLO 3', 'SUBSCRIBE café');
  expect((await received.next()).value).toBe('thé');
  await channel.publish('maté');
  expect(Buffer.from(await client.send(), 'latin1').toString()).toContain('café\r\n$5\r\nmaté\r\n');
});

test('the audit log records writes and denials, but no values or passwords', async () => {
  const entries: AuditEntry[] = [];
  const client = await connected({ users: USERS, audit: (entry) => void entries.push(entry) });
  const received = (): unknown[] =>
    entries.splice(0).map(({ protocol, address, ...rest }) => {
      expect([protocol, address]).toEqual(['redis', '127.0.0.1']);
      return Object.fromEntries(Object.entries(rest).filter(([, value]) => value !== undefined));
    });
  await client.send('SET ann:1 hidden', 'AUTH ann hidden', 'AUTH ann "of ann"');
  expect(received()).toEqual([
    { command: 'set', keys: ['ann:1'], error: expect.stringMatching(/^NOAUTH/) },
    { user: 'ann', command: 'login', error: 'wrong' },
    { user: 'ann', command: 'login' },
  ]);
  await client.send('SET ann:1 hidden', 'GET ann:1', 'PUBLISH ann:2 hidden');
  expect(received()).toEqual([{ user: 'ann', command: 'set', keys: ['ann:1'] }]);
  await client.send('SET bob:1 hidden', 'MGET ann:1 bob:1', 'KEYS bob*');
  const denied = expect.stringMatching(/^NOPERM/);
  expect(received()).toEqual([
    { user: 'ann', command: 'set', keys: ['bob:1'], error: denied },
    { user: 'ann', command: 'mget', keys: ['ann:1', 'bob:1'], error: denied },
    { user: 'ann', command: 'keys', keys: [{ from: 'bob', to: 'boc' }], error: denied },
  ]);
  await client.send('MULTI', 'LPUSH ann:1 hidden', 'DEL ann:1', 'EXEC');
  expect(received()).toEqual([
    { user: 'ann', command: 'lpush', keys: ['ann:1'], error: expect.stringMatching(/^WRONGTYPE/) },
    { user: 'ann', command: 'del', keys: ['ann:1'] },
  ]);
});

test('user names and passwords may contain any Unicode characters', async () => {
  const client = await connected({ users: USERS });
  const name = Buffer.from('zoë').toString('latin1');
  const enter = vi.spyOn(USERS, 'authenticate');
  const login = String.raw`AUTH "zo\xc3\xab" "of zo\xc3\xab"`;
  expect(await client.send(login, 'ACL WHOAMI')).toBe(`+OK\r\n$4\r\n${name}\r\n`);
  await client.send(`HELLO 2 ${login}`);
  expect(enter.mock.calls.map((call) => call.slice(0, 2))).toEqual([0, 1].map(() => ['zoë', 'of zoë']));
  enter.mockRestore();
});

test('SCAN needs permission for its last MATCH pattern', async () => {
  const client = await connected({ users: USERS });
  await client.send('AUTH ann "of ann"');
  expect(await client.send('SCAN 0 MATCH ann:* MATCH *')).toMatch(/^-NOPERM/);
  expect(await client.send('SCAN 0 MATCH * NOVALUES MATCH ann:*')).toBe('*2\r\n$1\r\n0\r\n*0\r\n');
  expect(await client.send('SCAN 0')).toContain("reading 'redis/' and keys with that prefix");
});

test('a client that connects just before the node has loaded its users waits and is served', async () => {
  let looks = 0;
  const users = {
    enabled: false,
    get isUnknown() {
      looks += 1;
      return looks < 3;
    },
  };
  const client = await connected({ users: users as CoreUsers });
  expect(await client.send('SET a 1', 'GET a')).toBe('+OK\r\n$1\r\n1\r\n');
});

test('a revoked permission also applies to blocked clients and open transactions', async () => {
  let isPermitted = true;
  const denial = (): CoreError | undefined => (isPermitted ? undefined : denied);
  const ann = { users: { objectionToReading: denial, objectionToWriting: denial } };
  const as = (who: { name: string }): unknown => (who.name === 'ann' ? ann : USERS.as(who as never));
  const root = await connected({ users: { ...USERS, as } as unknown as CoreUsers });
  const [waiting, queuing] = [new Client(port), new Client(port)];
  const taken = waiting.send('AUTH ann "of ann"', 'BLPOP jobs 0');
  // The client's end marker is queued in the transaction too, so it arrives with the reply to `EXEC` or later.
  void queuing.send('AUTH ann "of ann"', 'MULTI', 'SET a 1');
  await root.send('AUTH root "of root"');
  await expect.poll(() => root.send('CLIENT LIST')).toMatch(/cmd=blpop.*cmd=echo|cmd=echo.*cmd=blpop/s);
  isPermitted = false;
  expect(await root.send('RPUSH jobs x')).toBe(':1\r\n');
  expect(await taken).toMatch(/^\+OK\r\n-NOPERM/);
  expect(await queuing.send('EXEC')).toMatch(/QUEUED\r\n-NOPERM/);
  expect(await root.send('LLEN jobs', 'EXISTS a')).toBe(':1\r\n:0\r\n');
  for (const each of [waiting, queuing]) await each.close();
});

test.each([
  'SET b 1 NX',
  'SETNX b 1',
  'RENAMENX a b',
  'HSETNX b f 1',
  'ZADD b CH GT 1 m',
  'EVAL "return 1" 1 b',
  'SUBSCRIBE b c',
])('a transaction that contains the unsupported command %s does nothing', async (command) => {
  const client = await connected();
  expect(await client.send('MULTI', 'SET a 1', command, 'EXEC', 'EXISTS a b')).toMatch(
    /^\+OK\r\n\+QUEUED\r\n-ERR .*\r\n-EXECABORT .*\r\n:0\r\n$/,
  );
});

test('the largest 64-bit integer means all, as an index and as a count', async () => {
  const client = await connected();
  const [all, one] = ['9223372036854775807', '*1\r\n$1\r\na\r\n'];
  await client.send('RPUSH l a', 'ZADD z 1 a', 'SET t a');
  for (const command of [
    `LRANGE l -${all} ${all}`,
    `ZRANGE z 0 ${all}`,
    `ZRANGEBYSCORE z 0 1 LIMIT 0 ${all}`,
    `LPOP l ${all}`,
  ])
    expect(await client.send(command), command).toBe(one);
  expect(await client.send(`GETRANGE t 0 ${all}`)).toBe('$1\r\na\r\n');
  expect(await client.send('LRANGE l 0 9223372036854775808', `INCRBY n ${all}`)).toMatch(/^(-ERR .* range\r\n){2}$/);
});

test('adding and subtracting fractions leaves no rounding error', async () => {
  const client = await connected();
  expect(await client.send('INCRBYFLOAT a 0.1', 'INCRBYFLOAT a 0.2', 'INCRBYFLOAT a -0.3')).toMatch(/\n0\r\n$/);
  expect(await client.send('HSET h f 100.1', 'HINCRBYFLOAT h f -100')).toBe(':1\r\n$3\r\n0.1\r\n');
});

test('without users, the named default user accepts any password, as in Redis', async () => {
  const client = await connected();
  const replies = await client.send('AUTH default any', 'AUTH any', 'AUTH ann any', 'HELLO 2 AUTH default any');
  expect(replies).toMatch(/^\+OK\r\n(-ERR .*has no users\r\n){2}\*\d+\r\n/);
});

test('a transaction cannot change the protocol version', async () => {
  const client = await connected();
  expect(await client.send('MULTI', 'GET a', 'HELLO 3', 'EXEC')).toMatch(/-ERR .*inside a transaction\r\n-EXECABORT/);
  expect(await client.send('MULTI', 'HELLO', 'HELLO 2', 'EXEC')).toMatch(/^\+OK\r\n(\+QUEUED\r\n){2}\*2\r\n/);
});

test('COMMAND flags the pub/sub commands', async () => {
  const client = await connected();
  for (const name of ['publish', 'psubscribe']) expect(await client.send(`COMMAND INFO ${name}`)).toContain('pubsub');
  expect(await client.send('COMMAND INFO get')).not.toContain('pubsub');
});

test('an item moved for one blocked client reaches the next before any further command', async () => {
  const [client, mover, taker] = [await connected(), new Client(port), new Client(port)];
  const received = [mover.send('BLMOVE jobs done LEFT RIGHT 0'), taker.send('BLPOP done 0')];
  await expect.poll(() => client.send('INFO clients')).toContain('blocked_clients:2');
  expect(await client.send('RPUSH jobs a', 'LPOP done')).toBe(':1\r\n$-1\r\n');
  await Promise.all(received);
  for (const each of [mover, taker]) await each.close();
});

test.each(['MSET', 'MULTI'])('all keys of one %s share a timestamp, so they win or lose together', async (command) => {
  const client = await connected();
  const keys = Array.from({ length: 2000 }, (_, at) => `k${at}`);
  if (command === 'MSET') await client.send(`MSET ${keys.join(' v ')} v`);
  else await client.send('MULTI', ...keys.map((key) => `SET ${key} v`), 'EXEC');
  const store = nodes.at(-1)!.cells('quorate/redis');
  expect(new Set(keys.map((key) => store.read(key).writers('s')[0]!.atMs)).size).toBe(1);
});

test.each(['DEL a', 'PERSIST a', 'EXPIRE a 500 GT'])(
  'a retried %s fails again while no second node has the write',
  async (command) => {
    const client = await connected({ copies: 2 });
    expect(await client.send('SET a 1 EX 1000', command, command)).toMatch(/^(-ERR 1 of 2 processes.*\r\n){3}$/);
  },
);

test('COPY accepts DB 0 only', async () => {
  const client = await connected();
  expect(await client.send('SET a 1', 'COPY a b DB 0', 'COPY a b DB 0', 'COPY a b DB 0 REPLACE')).toBe(
    '+OK\r\n:1\r\n:0\r\n:1\r\n',
  );
  expect(await client.send('COPY a c DB 1')).toMatch(/^-ERR only database 0/);
});

test('CLIENT INFO has all numeric fields that clients expect', async () => {
  const info = await (await connected()).send('CLIENT INFO');
  for (const name of ['age', 'db', 'sub', 'multi', 'qbuf', 'qbuf-free', 'obl', 'oll', 'omem', 'tot-mem'])
    expect(info).toMatch(new RegExp(` ${name}=-?\\d+`));
});

test('millions of digits followed by a letter are rejected in linear time', () => {
  expect(isNumber(Buffer.from(`${'1'.repeat(3_000_000)}x`))).toBe(false);
});

test('SET accepts the same expiry option twice, and uses the last', async () => {
  expect(await (await connected()).send('SET a 1 EX 5 EX 650', 'TTL a', 'SET a 1 EX 5 PX 5')).toMatch(
    /^\+OK\r\n:6\d\d\r\n-ERR syntax/,
  );
});

test.each(['EXEC', 'DISCARD'])('a client whose %s is denied can log in afterwards', async (end) => {
  const users = { ...USERS, enabled: false };
  await connected({ users });
  const socket = connect(port, '127.0.0.1').setEncoding('latin1');
  const lines = createInterface(socket)[Symbol.asyncIterator]();
  const say = async (line: string) => socket.write(`${line}\r\n`) && (await lines.next()).value;
  expect(await say('MULTI')).toBe('+OK');
  users.enabled = true;
  expect(await say(end)).toMatch(/^-NOAUTH /);
  expect(await say('AUTH root "of root"')).toBe('+OK');
  socket.destroy();
});

test('a node that is catching up does not delete an expired key for the other nodes', async () => {
  const client = await connected();
  using isBehind = vi.spyOn(nodes.at(-1)!, 'isBehind', 'get');
  using _unswept = vi.spyOn(nodes.at(-1)!, 'heardUntilMs').mockReturnValue(0);
  await client.send('HSET cart tea 1', 'PEXPIRE cart 50', 'SET text a PX 50');
  await expect.poll(() => client.send('EXISTS cart text')).toBe(':0\r\n');
  isBehind.mockReturnValue(true);
  expect(await client.send('HSET cart milk 1', 'SET text b KEEPTTL', 'SET text b', 'INCR other', 'HLEN cart')).toMatch(
    /^(-ERR this node is catching up.*\r\n){2}\+OK\r\n:1\r\n:0\r\n$/,
  );
  isBehind.mockReturnValue(false);
  await client.send('PING');
  isBehind.mockReturnValueOnce(true).mockReturnValueOnce(true);
  expect(await client.send('HSET cart milk 1')).toBe(':1\r\n');
});

test('a blocked move does not delete an expired key while the node is catching up', async () => {
  const client = await connected();
  const worker = new Client(port);
  closing.push(() => worker.close());
  using _unswept = vi.spyOn(nodes.at(-1)!, 'heardUntilMs').mockReturnValue(0);
  const moved = worker.send('RPUSH doing a', 'PEXPIRE doing 50', 'BLMOVE todo doing LEFT LEFT 0');
  await expect.poll(() => client.send('INFO clients', 'EXISTS doing')).toMatch(/blocked_clients:1.*\n:0\r\n$/s);
  using isBehind = vi.spyOn(nodes.at(-1)!, 'isBehind', 'get').mockReturnValue(true);
  expect(await client.send('RPUSH todo b', 'LLEN todo')).toBe(':1\r\n:1\r\n');
  isBehind.mockReturnValue(false);
  expect(await moved).toMatch(/\$1\r\nb\r\n$/);
});

test('DEL removes a key that has expired locally, because it may still exist elsewhere', async () => {
  const client = await connected();
  using _unswept = vi.spyOn(nodes.at(-1)!, 'heardUntilMs').mockReturnValue(0);
  await client.send('SET login ann PX 50');
  await expect.poll(() => client.send('EXISTS login')).toBe(':0\r\n');
  expect(await client.send('DEL login')).toBe(':0\r\n');
  expect(nodes.at(-1)!.cells('quorate/redis').names).toEqual([]);
});

test('writes are answered if the application has replaced Promise', async () => {
  const client = await connected();
  vi.stubGlobal('Promise', class extends Promise<unknown> {});
  expect(await client.send('INCR n').finally(() => vi.unstubAllGlobals())).toBe(':1\r\n');
});
