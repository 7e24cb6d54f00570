/** A faulty, slow or greedy client gets an error, uses bounded memory, and does not affect other clients. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { DataNode } from '@quorate/cluster/store';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Client } from '../client.fixture.ts';
import { startRedisGateway } from '../server.ts';

const MB = 1024 * 1024;
let port: number;
let other: Client;
const closing: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  const env = createNodeEnv({ log: { level: 'error' } });
  const node = await DataNode.start(env, { cluster: 'test', listen: { host: '127.0.0.1', port: 0 }, seeds: [] });
  const gateway = await startRedisGateway(env, node, { host: '127.0.0.1', port: 0 });
  port = gateway.address.port;
  other = new Client(port);
  closing.push(
    () => other.close(),
    () => gateway.close(),
    () => node.stop(),
    async () => env[Symbol.dispose](),
  );
});

afterAll(async () => {
  for (const close of closing) await close();
});

async function connected(name: string): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  socket.on('error', () => {}).setEncoding('latin1');
  socket.write(`CLIENT SETNAME ${name}\r\n`);
  expect(String((await once(socket, 'data'))[0])).toBe('+OK\r\n');
  return socket;
}

/** Returns everything received until the gateway closes the connection. */
async function received(socket: Socket): Promise<string> {
  const texts: string[] = [];
  socket.on('data', (text) => texts.push(String(text))).on('end', () => socket.end());
  // `once` would reject on the error that a client gets if it is still sending.
  await new Promise((closed) => socket.on('close', closed));
  return texts.join('');
}

/** Returns a numeric field of a client in `CLIENT LIST`. */
async function shown(name: string, what: string): Promise<number> {
  const line = (await other.send('CLIENT LIST')).split('\n').find((line) => line.includes(`name=${name} `));
  return Number(new RegExp(` ${what}=(\\d+)`).exec(line ?? '')?.[1]);
}

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const command = (...words: readonly string[]): string => `*${words.length}\r\n${words.map(bulk).join('')}`;

test('a command for another type fails and changes nothing', async () => {
  const commands = {
    string: ['GET k', 'APPEND k x', 'INCR k', 'SETRANGE k 1 x', 'GETEX k'],
    hash: ['HGET k a', 'HSET k a 1', 'HINCRBY k a 1', 'HDEL k a', 'HSCAN k 0'],
    set: ['SADD k a', 'SREM k a', 'SPOP k', 'SUNION k none', 'SMOVE k none a'],
    zset: ['ZADD k 1 a', 'ZINCRBY k 1 a', 'ZPOPMIN k', 'ZRANGE k 0 -1', 'ZREMRANGEBYRANK k 0 -1'],
    list: ['LPUSH k a', 'LPOP k', 'LSET k 0 a', 'LMOVE k none LEFT LEFT', 'RPOPLPUSH k none', 'LTRIM k 1 0'],
  };
  const makers = { string: 'SET k x', hash: 'HSET k a x', set: 'SADD k a', zset: 'ZADD k 1 a', list: 'RPUSH k a' };
  for (const [type, make] of Object.entries(makers)) {
    const others = Object.entries(commands).flatMap(([of, some]) => (of === type ? [] : some));
    const output = await other.send('DEL k none', make, ...others, 'TYPE k', 'EXISTS none');
    const replies = output.split('\r\n').slice(2, -1);
    expect(
      replies.slice(0, -2).filter((answer) => !answer.startsWith('-WRONGTYPE')),
      type,
    ).toEqual([]);
    expect(replies.slice(-2)).toEqual([`+${type}`, ':0']);
  }
});

test('an argument of 512 MB is rejected at its header, and so are nested arrays', async () => {
  const large = await connected('large');
  large.write(`*3\r\n${bulk('SET')}${bulk('a')}$536870912\r\n`);
  expect(await received(large)).toBe('-ERR Protocol error: the command exceeds 67108864 bytes\r\n');
  const deep = await connected('deep');
  deep.write('*1\r\n'.repeat(100_000));
  expect(await received(deep)).toBe("-ERR Protocol error: expected '$', got '*'\r\n");
  expect(await other.send('EXISTS a')).toBe(':0\r\n');
});

test('an HTTP request from a browser is not run as commands', async () => {
  for (const method of ['POST', 'PUT']) {
    const browser = await connected('browser');
    browser.end(`${method} / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nSET page 1\r\n`);
    expect(await received(browser)).toMatch(/-ERR Protocol error: this port speaks Redis, not HTTP\r\n$/);
  }
  expect(await other.send('EXISTS page')).toBe(':0\r\n');
});

test('commands before a protocol error are run', async () => {
  const broken = await connected('broken');
  broken.write('SET before 1\r\n*1\r\n:1\r\n');
  expect(await received(broken)).toBe("+OK\r\n-ERR Protocol error: expected '$', got ':'\r\n");
});

test('a client that half-closes after its last command receives all replies', async () => {
  const piped = await connected('piped');
  piped.end('SET piped 1\r\nINCR piped\r\nGET piped\r\nBLPOP none 0\r\n');
  expect(await received(piped)).toBe('+OK\r\n:2\r\n$1\r\n2\r\n*-1\r\n');
});

test('replies are built only as fast as a slow client reads them', async () => {
  await other.send(`SET big ${'x'.repeat(60_000)}`);
  const slow = await connected('slow');
  slow.pause();
  slow.write('GET big\r\n'.repeat(500));
  await expect.poll(() => shown('slow', 'omem')).toBeGreaterThan(0);
  expect(await shown('slow', 'omem')).toBeLessThan(4 * MB);
  let length = 0;
  slow.on('data', (text) => {
    length += text.length;
  });
  slow.resume();
  await expect.poll(() => length, { timeout: 20_000 }).toBe(500 * 60_010);
  slow.destroy();
});

test('a client that sends a whole pipeline before reading gets all replies in order', async () => {
  const blocking = await connected('blocking');
  const texts = Array.from({ length: 4000 }, (_, i) => String(i).padEnd(10_000));
  blocking.pause();
  blocking.end(texts.map((text) => command('ECHO', text)).join(''));
  await once(blocking, 'finish');
  expect(await shown('blocking', 'omem')).toBeLessThan(4 * MB);
  const replies = received(blocking);
  blocking.resume();
  expect((await replies) === texts.map(bulk).join('')).toBe(true);
});

test('the input buffer of a client that never reads is bounded, and is freed when it disconnects', async () => {
  const keptMb = async () => Number(/mem_clients_normal:(\d+)/.exec(await other.send('INFO memory'))![1]) / MB;
  const nonReader = await connected('deaf');
  const echo = Buffer.from(command('ECHO', 'x'.repeat(MB)));
  nonReader.pause();
  for (let i = 0; i < 300; i++) nonReader.write(echo);
  await expect.poll(keptMb, { timeout: 60_000 }).toBeGreaterThan(128);
  for (let i = 0; i < 100; i++) expect(await keptMb()).toBeLessThan(135);
  nonReader.destroy();
  await expect.poll(keptMb, { timeout: 20_000 }).toBeLessThan(1);
});

test('the queue behind a blocked command is bounded, and all of it runs', async () => {
  const waiting = await connected('waiting');
  waiting.write('BLPOP jobs 0\r\n');
  const text = 'x'.repeat(MB);
  for (let i = 0; i < 40; i++) waiting.write(command('APPEND', `part:${i}`, text));
  await expect.poll(() => shown('waiting', 'qbuf')).toBeGreaterThan(0);
  const last = (): Promise<string> => other.send('STRLEN part:39');
  expect(await last()).toBe(':0\r\n');
  expect(await shown('waiting', 'qbuf')).toBeLessThan(4 * MB);
  await other.send('RPUSH jobs go');
  await expect.poll(last, { timeout: 20_000 }).toBe(`:${MB}\r\n`);
  waiting.destroy();
});

test('incomplete large commands leave memory for small ones, and release it on disconnect', async () => {
  const large = await Promise.all(Array.from({ length: 6 }, (_, i) => connected(`large${i}`)));
  const ends = Promise.race(large.map(received));
  const half = Buffer.alloc(50 * MB, 'x');
  for (const each of large) each.write(`*3\r\n${bulk('SET')}${bulk('a')}$${60 * MB}\r\n`);
  for (const each of large) each.write(half);
  expect(await ends).toMatch(/^-ERR Protocol error: .* no room for this command/);
  expect(await other.send('SET small 1', 'MULTI', 'INCR small', 'EXEC')).toBe('+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n');
  for (const each of large) each.destroy();
  await expect.poll(() => other.send('INFO memory'), { timeout: 20_000 }).toMatch(/mem_clients_normal:\d{1,4}\r/);
});

test('clients can be listed and killed by type and by id', async () => {
  const [listener, idle] = [await connected('listener'), await connected('idle')];
  listener.write('SUBSCRIBE news\r\n');
  await once(listener, 'data');
  const names = async (filter: string) => (await other.send(`CLIENT LIST ${filter}`)).match(/(?<= name=)\w+/g);
  const id = /id=(\d+) \S+ name=idle /.exec(await other.send('CLIENT LIST'))![1];
  expect([await names('TYPE pubsub'), await names(`ID ${id}`), await names('TYPE master')]).toEqual([
    ['listener'],
    ['idle'],
    null,
  ]);
  expect(await other.send('CLIENT LIST TYPE odd')).toContain('Unknown client type');
  expect(await other.send('CLIENT KILL SKIPME x')).toContain('syntax error');
  await Promise.all([other.send('CLIENT KILL TYPE pubsub'), received(listener)]);
  expect(await names('TYPE normal')).toContain('idle');
  idle.destroy();
});

test('a node that is still receiving its data replies LOADING for every key', async () => {
  await other.send('SET kept 1');
  {
    using _ = vi.spyOn(DataNode.prototype, 'isFilling', 'get').mockReturnValue(true);
    for (const command of ['GET kept', 'DEL kept', 'FLUSHALL', 'PING'])
      expect(await other.send(command)).toContain('LOADING ');
    expect(await other.send('INFO persistence')).toContain('loading:1');
  }
  expect(await other.send('GET kept')).toContain('1');
});

test('CLIENT REPLY also suppresses errors, and RESET turns replies on again', async () => {
  const socket = await connected('quiet');
  socket.end(
    ['CLIENT REPLY SKIP', 'NONE', 'ECHO a', 'CLIENT REPLY OFF', 'NONE', 'RESET', 'HELLO 2 SETNAME "a b"', ''].join(
      '\r\n',
    ),
  );
  expect(await received(socket)).toMatch(/^\$1\r\na\r\n\+RESET\r\n-ERR Client names cannot/);
});

test('commands behind a blocked one are dropped when the client disconnects', async () => {
  await other.send('RPUSH second job');
  const socket = await connected('worker');
  socket.end('BLPOP first 0\r\nBLPOP second 0\r\nBLPOP first 0\r\n');
  await received(socket);
  expect(await other.send('RPUSH first job', 'LLEN first', 'LLEN second')).toBe(':1\r\n'.repeat(3));
});

test('a blocked client still receives pub/sub messages', async () => {
  const socket = await connected('listener');
  let text = '';
  socket.on('data', (more) => (text += more)).write('HELLO 3\r\nSUBSCRIBE meanwhile\r\nBLPOP never 0\r\n');
  await vi.waitFor(() => expect(text).toContain('meanwhile'), 20_000);
  await other.send('PUBLISH meanwhile tidings');
  await vi.waitFor(() => expect(text).toContain('tidings'), 20_000);
  socket.destroy();
});

test('a command blocked without a timeout gets no reply when its connection is killed', async () => {
  const waiter = await connected('worker');
  waiter.write('BLPOP never 0\r\n');
  await expect.poll(() => other.send('CLIENT LIST')).toMatch(/name=worker .*cmd=blpop/);
  const [replies] = await Promise.all([received(waiter), other.send(`CLIENT KILL ADDR 127.0.0.1:${waiter.localPort}`)]);
  expect(replies).toBe('');
});
