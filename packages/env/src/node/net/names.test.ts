import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import { afterAll, afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Address, DatagramSocket } from '../../net.ts';
import { createNodeEnv } from '../index.ts';
import { allAddresses, resolveName } from './names.ts';
import { netError } from './net-errors.ts';

const env = createNodeEnv({ log: { level: 'silent' } });
afterAll(() => env[Symbol.dispose]());

const NAMES: Readonly<Record<string, readonly string[]>> = {
  'both.example': ['::1', '127.0.0.1'],
  'only-6.example': ['::1'],
};
const questions: string[] = [];
const own = dns.lookup;

function answer(
  host: string,
  options: { family: number },
  done: (error: Error | null, address?: string) => void,
): void {
  questions.push(`${options.family} ${host}`);
  const address = NAMES[host]?.find((each) => each.includes(':') === (options.family === 6));
  setTimeout(() => {
    if (address === undefined) done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' }));
    else (done as (...all: unknown[]) => void)(null, address, options.family);
  }, 1);
}

beforeEach(() => {
  questions.length = 0;
  dns.lookup = answer as unknown as typeof dns.lookup;
  syncBuiltinESMExports();
});
afterEach(() => {
  dns.lookup = own;
  syncBuiltinESMExports();
});

const bind = (host: string, heard: (from: Address) => void = () => {}): Promise<DatagramSocket> =>
  env.net.bind({ host, port: 0 }, heard);

async function arrives(from: string, bound: string, to: string): Promise<Address> {
  const { promise: heard, resolve: hear } = Promise.withResolvers<Address>();
  const server = await bind(bound, (sender) => hear(sender));
  const client = await bind(from);
  client.send({ host: to, port: server.address.port }, Uint8Array.of(1));
  const sender = await heard;
  expect(sender.port).toBe(client.address.port);
  client.close();
  server.close();
  return sender;
}

test.each([
  ['127.0.0.1', '127.0.0.1', 'both.example'],
  ['127.0.0.1', 'both.example', 'both.example'],
  ['::', '127.0.0.1', '127.0.0.1'],
  ['::', 'both.example', 'both.example'],
  ['::', '::1', 'only-6.example'],
  ['::1', '::1', 'both.example'],
  ['::1', 'only-6.example', 'only-6.example'],
])('from a socket on %s a datagram reaches one on %s as %s', async (from, bound, to) => {
  expect((await arrives(from, bound, to)).host).not.toContain('ffff');
});

test('an IPv4 sender has one address, whichever family the receiver listens on', async () => {
  expect(await arrives('127.0.0.1', '::', '127.0.0.1')).toMatchObject({ host: '127.0.0.1' });
});

test.each([
  ['fails', 'fails.example', (done: (error: Error) => void) => done(new Error('getaddrinfo EAI_AGAIN'))],
  ['is silent', 'silent.example', (done: (error: Error) => void) => onTestFinished(() => done(new Error('late')))],
])('datagrams go to the cached address while the DNS server %s', async (_what, host, outage) => {
  let heard = 0;
  const server = await bind('127.0.0.1', () => heard++);
  const client = await bind('127.0.0.1');
  const sendWhile = (
    lookup: (done: (error: Error | null, address?: string, family?: number) => void) => void,
  ): void => {
    dns.lookup = ((_host: string, _options: object, done: () => void) => lookup(done)) as unknown as typeof dns.lookup;
    syncBuiltinESMExports();
    client.send({ host, port: server.address.port }, Uint8Array.of(1));
  };
  sendWhile((done) => done(null, '127.0.0.1', 4));
  await vi.waitFor(() => expect(heard).toBe(1), 10_000);
  sendWhile(outage);
  await vi.waitFor(() => expect(heard).toBe(2), 10_000);
  client.close();
  server.close();
});

test('a datagram to port 0 is dropped without an error', async () => {
  const socket = await bind('127.0.0.1');
  expect(() => socket.send({ host: '127.0.0.1', port: 0 }, Uint8Array.of(1))).not.toThrow();
  socket.close();
});

test('binding to an unknown host name rejects', async () => {
  await expect(bind('nobody.example')).rejects.toMatchObject({
    code: 'not-found',
    message: 'bind UDP nobody.example:0: getaddrinfo ENOTFOUND nobody.example',
  });
});

test('concurrent lookups of one name share a request', async () => {
  const resolved = vi.fn();
  await Promise.all(
    Array.from(
      { length: 5 },
      () => new Promise((done) => resolveName('both.example', [4], (...all) => done(resolved(...all)))),
    ),
  );
  expect(resolved.mock.calls).toEqual(Array.from({ length: 5 }, () => [null, '127.0.0.1', 4]));
  expect(questions).toEqual(['4 both.example']);
});

test('reports the most informative error when several addresses fail', () => {
  const failed = (code: string) => Object.assign(new Error(`connect ${code}`), { code });
  const both = (...codes: string[]) => netError('connect', new AggregateError(codes.map(failed)));
  expect(both('ENETUNREACH', 'ECONNREFUSED').code).toBe('refused');
  expect(both('ETIMEDOUT', 'ENETUNREACH').code).toBe('timed-out');
  expect(both('EHOSTUNREACH', 'EADDRNOTAVAIL').code).toBe('unreachable');
});

test('background lookups use only one thread', async () => {
  const all = Promise.all(['a.example', 'b.example', 'c.example'].map((host) => allAddresses(host)));
  expect(questions).toHaveLength(1);
  await all;
  expect(questions).toHaveLength(3);
});
