import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { idempotency } from './idempotency.ts';

test('for a client that has left, nothing asks for compression, whose stream would stop', async () => {
  await using shared = memory();
  const client = new AbortController();
  await using server = createServer((request, response) =>
    idempotency(shared)(request, response, async () => {
      const before = request.headers['accept-encoding'];
      client.abort();
      await once(response, 'close');
      response.end(`${before}, then ${request.headers['accept-encoding']}`);
    }),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const asked = { method: 'POST', headers: { 'idempotency-key': 'k', 'accept-encoding': 'gzip' } };
  await fetch(url, { ...asked, signal: client.signal }).catch(() => {});
  await expect.poll(async () => (await fetch(url, asked)).text(), { timeout: 20_000 }).toBe('gzip, then identity');
  server.closeAllConnections();
});

test.each<[string, string | null, (response: ServerResponse) => void]>([
  ['location', '/7', (response) => response.writeHead(201, null as never, { location: '/7' }).end()],
  ['content-length', null, (response) => Object.assign(response, { statusCode: 204 }).end('done')],
])('the header %s is %s as without a key, also in a repetition', async (name, value, answer) => {
  await using shared = memory();
  await using server = createServer((request, response) =>
    idempotency(shared)(request, response, () => answer(response)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const headers of [{}, { 'idempotency-key': 'k' }, { 'idempotency-key': 'k' }])
    expect((await fetch(url, { method: 'POST', headers })).headers.get(name)).toBe(value);
  server.closeAllConnections();
});

test("a client is seen to have left with its upload, though the response has a `stream` of the application's", async () => {
  await using shared = memory();
  const [client, stored] = [new AbortController(), [] as string[]];
  await using server = createServer((request, response) => {
    Object.assign(response, { stream() {} });
    // As Express 4 leaves what no parser has read.
    Object.assign(request, { body: {} });
    const sender = async (): Promise<string> => {
      if (client.signal.aborted) return 'ann';
      client.abort();
      await once(response, 'close');
      return 'ann';
    };
    idempotency(shared, { sender })(request, response, async () => {
      stored.push((await request.toArray().catch(() => [])).join(''));
      response.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const headers = { 'idempotency-key': 'k', 'content-type': 'multipart/form-data; boundary=b' };
  const asked = { method: 'POST', headers, body: 'photo' };
  await fetch(url, { ...asked, signal: client.signal }).catch(() => {});
  await expect.poll(async () => (await fetch(url, asked)).status, { timeout: 10_000 }).toBe(200);
  expect(stored).toEqual(['photo']);
  server.closeAllConnections();
});

test('a 503 after rows that were written for nobody does not give the key back', async () => {
  await using shared = memory();
  const client = new AbortController();
  await using server = createServer((request, response) => {
    const left = once(response, 'close');
    idempotency(shared)(request, response, async () => {
      if (client.signal.aborted) return response.end('done again');
      client.abort();
      await left;
      response.write('paid');
      return Object.assign(response, { statusCode: 503 }).end('later');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const asked = { method: 'POST', headers: { 'idempotency-key': 'k' } };
  await fetch(url, { ...asked, signal: client.signal }).catch(() => {});
  await expect.poll(async () => (await fetch(url, asked)).status, { timeout: 10_000 }).toBe(500);
  server.closeAllConnections();
});
