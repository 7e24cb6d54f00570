import { connect } from 'node:net';
import type { Core } from '@quorate/cluster/core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type HttpGateway, startHttpGateway } from './server.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
let gateway: HttpGateway;

beforeAll(async () => {
  gateway = await startHttpGateway({} as Core, { host: '127.0.0.1', port: 0, log });
});
afterAll(() => gateway.close());

/** Sends raw bytes, and resolves with everything received until the server closes the connection. */
function exchange(bytes: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let said = '';
    const socket = connect(gateway.address, () => socket.write(bytes));
    socket.setEncoding('utf8');
    socket.on('data', (text: string) => {
      said += text;
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(said));
  });
}

test.each(['/health', '/health?verbose', 'http://node:7411/health', '/%68ealth'])(
  'the request target %s reaches /health',
  async (target) => {
    const said = await exchange(`GET ${target} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n`);
    expect(said.startsWith('HTTP/1.1 200 OK')).toBe(true);
  },
);

test('a request that proxies could interpret differently is rejected', async () => {
  for (const [headers, status] of [
    ['host: localhost\r\nhost: 127.0.0.1', '400 Bad Request'],
    ['host: localhost\r\ntransfer-encoding: gzip, chunked', '501 Not Implemented'],
  ] as const) {
    const said = await exchange(`POST /health HTTP/1.1\r\n${headers}\r\nconnection: close\r\n\r\n0\r\n\r\n`);
    expect(said.split('\r\n', 1)).toEqual([`HTTP/1.1 ${status}`]);
  }
});

test('a foreign Origin or Host is refused', async () => {
  for (const headers of ['host: localhost\r\norigin: http://pages.example', 'host: pages.example']) {
    const said = await exchange(`GET /health HTTP/1.1\r\n${headers}\r\nconnection: close\r\n\r\n`);
    expect(said.split('\r\n', 1)).toEqual(['HTTP/1.1 403 Forbidden']);
    expect(said).toContain('allowedSites');
  }
});

test.each<[string, string, string]>([
  ['a frame of the native protocol', 'QUORATE\0\0\0\0', '400 Bad Request'],
  ['the preface of HTTP/2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', '400 Bad Request'],
  ['a path of 30,000 characters', `GET /${'a'.repeat(30_000)} HTTP/1.1\r\n`, '431 Request Header Fields Too Large'],
])('%s is rejected with a hint that the port speaks HTTP/1.1', async (_what, bytes, status) => {
  const said = await exchange(bytes);
  expect(said.startsWith(`HTTP/1.1 ${status}\r\n`)).toBe(true);
  expect(said).toContain('this port speaks HTTP/1.1; try GET /health, /ready, /status, /metrics');
});

test('a port in use rejects with EADDRINUSE', async () => {
  const again = startHttpGateway({} as Core, { host: '127.0.0.1', port: gateway.address.port, log });
  await expect(again).rejects.toMatchObject({ code: 'EADDRINUSE', message: expect.stringContaining('in use') });
});
