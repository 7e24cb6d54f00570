/** Large requests are sliced or rejected. The tests count the work per event-loop turn instead of timing it. */
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test, vi } from 'vitest';
import { Client } from '../client.fixture.ts';
import { ValueEdit } from '../data/value-edit.ts';
import { startRedisGateway } from '../server.ts';

const env = createNodeEnv({ log: { level: 'error' } });
const listen = { host: '127.0.0.1', port: 0 };
const node = await DataNode.start(env, { cluster: 'test', listen, seeds: [] });
const gateway = await startRedisGateway(env, node, listen);
const [client, other] = [new Client(gateway.address.port), new Client(gateway.address.port)];
const store = node.cells('quorate/redis');

afterAll(async () => {
  await Promise.all([client.close(), other.close()]);
  await gateway.close();
  await node.stop();
});

const SIZE = 13_000;
const words = (count: number, make: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => make(at)).join(' ');
/** Encodes a command as a RESP array, because an inline command is limited to 64 KiB. */
const array = (line: string): string =>
  [`*${line.split(' ').length}`, ...line.split(' ').map((word) => `$${word.length}\r\n${word}`)].join('\r\n');
const header = async (line: string): Promise<string> => (await client.send(array(line))).split('\r\n', 1)[0]!;

/** Returns the first line of the reply, after checking that no turn changed more than a slice of cells. */
async function slicedWrite(line: string): Promise<string> {
  let [changes, peak] = [0, 0];
  using _ = store.onChange((_key, { before, names }) => {
    if (changes === 0) setImmediate(() => (changes = 0));
    changes += names?.length ?? Math.max(1, before.size);
    peak = Math.max(peak, changes);
  });
  const reply = await header(line);
  expect(peak, line.slice(0, 20)).toBeLessThanOrEqual(4100);
  return reply;
}

test('commands on many keys run in batches', async () => {
  expect(await slicedWrite(`MSET ${words(9000, (at) => `k${at} ${at}`)}`)).toBe('+OK');
  const keys = words(9000, (at) => `k${at}`);
  expect(await client.send(array(`MGET ${keys} none`))).toMatch(/^\*9001\r\n\$1\r\n0\r\n.*8999\r\n\$-1\r\n$/s);
  expect([await header(`EXISTS ${keys}`), await header('KEYS k*')]).toEqual([':9000', '*9000']);
  expect(await client.send('SCAN 0 COUNT 100000000')).toMatch(/^\*2\r\n\$\d+\r\n[1-9]\d*\r\n\*20\d\d\r\n/);
  expect(await slicedWrite(`DEL k0 ${words(4500, (at) => `k${at}`)}`)).toBe(':4500');
  expect([await slicedWrite('FLUSHALL'), store.size]).toEqual(['+OK', 0]);
});

test('a large set is written, read and deleted in slices, and cannot be copied', async () => {
  expect(await slicedWrite(`SADD s ${words(SIZE, String)}`)).toBe(`:${SIZE}`);
  await client.send('SADD small 1 2 x');
  const reads = ['SMEMBERS s', 'SUNION s small', 'SDIFF s small', 'SINTERCARD 2 s s', 'SINTERSTORE d s small'];
  const headers: string[] = [];
  for (const line of reads) headers.push(await header(line));
  expect(headers).toEqual([`*${SIZE}`, `*${SIZE + 1}`, `*${SIZE - 2}`, `:${SIZE}`, ':2']);
  for (const line of ['COPY s d', 'RENAME s d', 'SUNIONSTORE d s', 'SPOP s 9000', 'SRANDMEMBER s -30000', 'SET s x'])
    expect(await header(line), line).toMatch(/^-ERR this command would block the node/);
  expect(await client.send('SCARD s', 'SCARD d')).toBe(`:${SIZE}\r\n:2\r\n`);
  expect([await slicedWrite('DEL s'), store.read('s').size]).toEqual([':1', 0]);
});

test('a large sorted set is sorted in slices while it changes', async () => {
  expect(await header(`ZADD z ${words(6000, (at) => `${at} m${at}`)} x last`)).toMatch(/not a valid float/);
  expect(await header('EXISTS z')).toBe(':0');
  expect(await slicedWrite(`ZADD z CH ${words(6000, (at) => `${at} m${at}`)}`)).toBe(':6000');
  const sorting = client.send('ZCARD z');
  for (let at = 0; at < 5; at++) await other.send(`ZREM z m${at}`, `ZINCRBY z -100 m${at + 50}`);
  await sorting;
  expect(await client.send('ZCARD z', 'ZRANK z m54', 'ZRANK z m5')).toBe(':5995\r\n:4\r\n:5\r\n');
  expect([await header('ZRANGE z 0 -1 WITHSCORES'), await header('ZUNION 2 z z')]).toEqual(['*11990', '*5995']);
  expect([await slicedWrite('ZREMRANGEBYRANK z 0 -2'), await header('ZCARD z')]).toEqual([':5994', ':1']);
});

test('a large list is searched and trimmed in slices', async () => {
  expect(await slicedWrite(`LPUSH l ${words(SIZE, String)}`)).toBe(`:${SIZE}`);
  expect(
    await client.send('LPOS l 0', 'LPOS l 12999 RANK -1', 'LINSERT l BEFORE 0 x', 'LREM l 0 1', 'LINDEX l -2'),
  ).toBe(`:${SIZE - 1}\r\n:0\r\n:${SIZE + 1}\r\n:1\r\n$1\r\nx\r\n`);
  expect(await header('LRANGE l 0 -1')).toBe(`*${SIZE}`);
  expect(await client.send('MULTI', 'RPUSH l y', 'LTRIM l 1 -1', 'LRANGE l 0 0', 'EXEC')).toMatch(/12998\r\n$/);
  expect([await slicedWrite('LTRIM l 0 0'), await header('LLEN l')]).toEqual(['+OK', ':1']);
});

test('a large expired value is purged in slices, by a write or in the background', async () => {
  for (const key of ['written', 'untouched']) await header(`HSET ${key} ${words(6000, (at) => `f${at} v`)}`);
  expect(await header('HGETALL written')).toBe('*12000');
  await client.send('PEXPIREAT written 1', 'PEXPIREAT untouched 1');
  expect([await slicedWrite('HSET written f v'), await header('HLEN written')]).toEqual([':1', ':1']);
  await expect.poll(() => store.read('untouched').size, { timeout: 20_000 }).toBe(0);
});

test('an expensive transaction is rejected before it changes anything', async () => {
  using setString = vi.spyOn(ValueEdit.prototype, 'setString');
  const sets = Array.from({ length: 2501 }, (_, at) => `SET t${at} v`);
  const copies = [`SADD t ${words(2000, String)}`, ...Array<string>(5).fill('SUNIONSTORE u t')];
  for (const commands of [sets, copies, Array<string>(4).fill('SETBIT t 60000000 1')])
    expect(await client.send('MULTI', ...commands, 'EXEC')).toMatch(/-EXECABORT this transaction would block/);
  expect([setString.mock.calls.length, await header('EXISTS t')]).toEqual([0, ':0']);
});

test('oversized strings, patterns and replies are rejected', async () => {
  for (const line of ['SETBIT b 400000000 1', 'SETRANGE b 50000000 x'])
    expect(await header(line)).toMatch(/^-ERR this command would block the node/);
  expect(await header(`KEYS ${'*a'.repeat(1000)}`)).toMatch(/^-ERR the pattern exceeds/);
  expect(await client.send('SETBIT b 40000000 1', 'BITCOUNT b', 'BITPOS b 1')).toBe(':0\r\n:1\r\n:40000000\r\n');
  expect(await header(`MGET ${words(60, () => 'b')}`)).toMatch(/^-ERR the reply exceeds 256 MB/);
});
