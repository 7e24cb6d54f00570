import { connect, type Socket } from 'node:net';
import { GrpcClient, PUT } from '@quorate-private/bench/etcd-client';
import { afterEach, expect, test } from 'vitest';
import { type EtcdGateway, startEtcdGateway } from './index.ts';
import { PutRequest } from './messages/kv.ts';
import { recognise } from './port.ts';
import { trivialCore } from './testing/trivial-core.fixture.ts';

const warnings: { message: string; fields: unknown }[] = [];
const log = {
  debug() {},
  info() {},
  warn: (message: string, fields?: unknown) => warnings.push({ message, fields }),
  error() {},
};
let gateway: EtcdGateway | undefined;

async function start(): Promise<void> {
  warnings.length = 0;
  gateway = await startEtcdGateway(trivialCore(), { host: '127.0.0.1', port: 0, log });
}
afterEach(async () => {
  await gateway?.close();
  gateway = undefined;
});

/** Sends the chunks in order, and resolves to the bytes received once the server closes the connection. */
function exchange(...pieces: (string | Buffer)[]): Promise<string> {
  return new Promise((resolve, reject) => {
    let replyText = '';
    const socket: Socket = connect(gateway!.address, () => next(0));
    const next = (i: number): void => {
      if (i < pieces.length) socket.write(pieces[i]!, () => setImmediate(next, i + 1));
    };
    socket.on('data', (chunk) => {
      replyText += chunk.toString('latin1');
    });
    socket.on('close', () => resolve(replyText));
    socket.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'ECONNRESET' ? resolve(replyText) : reject(error),
    );
  });
}

test('detects the protocol from as few bytes as possible', () => {
  const of = (text: string) => recognise(Buffer.from(text, 'latin1'));
  expect(['P', 'PR', 'PRI * HTT', 'PU', 'GE', 'D'].map(of)).toEqual(Array(6).fill('unclear'));
  expect(['PRI * HTTP/2.0\r\n', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0'].map(of)).toEqual(['http2', 'http2']);
  expect(['GET /', 'POST /v3/kv/put', 'PUT /x'].map(of)).toEqual(['http1', 'http1', 'http1']);
  expect(['\r', '\r\n', '\r\nGET /', '\r\n'.repeat(12)].map(of)).toEqual(['unclear', 'unclear', 'http1', 'foreign']);
  expect(['X', 'PING\r\n', '*1\r\n', '\x16\x03\x01', 'GETX'].map(of)).toEqual(Array(5).fill('foreign'));
});

const unsupportedClients: [string, string | Buffer, RegExp][] = [
  ['garbage', Buffer.from([0, 1, 2, 3]), /neither HTTP\/2 nor HTTP\/1\.1/],
  ['a TLS handshake', Buffer.from('16030100c8010000c40303', 'hex'), /TLS handshake/],
  ['a Redis client', '*1\r\n$4\r\nPING\r\n', /Redis/],
];
for (const [name, bytes, expected] of unsupportedClients) {
  test(`${name} is disconnected and logged, without affecting other clients`, async () => {
    await start();
    const client = await GrpcClient.connect(gateway!.address);
    expect(await exchange(bytes)).toBe('');
    expect(warnings).toEqual([
      {
        message: expect.stringContaining('unsupported protocol'),
        fields: { peer: expect.any(String), received: expect.stringMatching(expected) },
      },
    ]);
    await client.unary(PUT, { ...PutRequest.create(), key: Buffer.from('a') });
    client.close();
  });
}

test('HTTP/1.1 and HTTP/2 share the port, even when the first bytes arrive one by one', async () => {
  await start();
  const request = 'GET /version HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n';
  expect(await exchange(request)).toMatch(/"etcdcluster":"3\.5\.0"/);
  expect(await exchange(...request)).toMatch(/^HTTP\/1\.1 200 OK/);
  const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
  expect(await exchange(...preface, Buffer.from('000000070000000000', 'hex'))).toContain('before the first SETTINGS');
});

test('an invalid HTTP/2 preface is disconnected, and the reason is logged', async () => {
  await start();
  await exchange('PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n');
  expect(warnings).toEqual([
    { message: 'etcd connection ended', fields: expect.objectContaining({ reason: expect.stringMatching(/preface/) }) },
  ]);
});

test('a connection over the limit is refused, and the log names the setting to raise', async () => {
  warnings.length = 0;
  gateway = await startEtcdGateway(trivialCore(), { host: '127.0.0.1', port: 0, log, connectionsMax: 1 });
  const first = await GrpcClient.connect(gateway.address);
  expect(await exchange('GET /version HTTP/1.1\r\n\r\n')).toBe('');
  expect(await exchange('GET /version HTTP/1.1\r\n\r\n')).toBe('');
  expect(warnings.map(({ message }) => message)).toEqual([
    expect.stringMatching(/refusing connections, 1 clients are connected already: raise connectionsMax/),
  ]);
  await first.unary(PUT, { ...PutRequest.create(), key: Buffer.from('a') });
  first.close();
});

test('startup fails if the port is in use', async () => {
  await start();
  const again = startEtcdGateway(trivialCore(), { ...gateway!.address, log });
  await expect(again).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test('close does not wait for clients that have sent nothing', async () => {
  await start();
  const socket = connect(gateway!.address);
  await new Promise((resolve) => socket.once('connect', resolve));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  socket.on('error', () => {});
  await gateway!.close();
  await closed;
});
