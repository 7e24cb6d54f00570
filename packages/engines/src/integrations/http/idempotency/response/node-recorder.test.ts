import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { memory } from '../../../../backends/memory/index.ts';
import { idempotency } from '../middleware.ts';

test('compression is disabled after the client has left, because its stream would stall', async () => {
  await using shared = memory();
  const client = new AbortController();
  await using server = createServer((request, response) =>
    idempotency(shared, { sender: () => '' })(request, response, async () => {
      const before = request.headers['accept-encoding'];
      client.abort();
      await once(response, 'close');
      response.end(`${before}, then ${request.headers['accept-encoding']}`);
    }),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const init = { method: 'POST', headers: { 'idempotency-key': 'k', 'accept-encoding': 'gzip' } };
  await fetch(url, { ...init, signal: client.signal }).catch(() => {});
  await expect.poll(async () => (await fetch(url, init)).text(), { timeout: 20_000 }).toBe('gzip, then identity');
  server.closeAllConnections();
});

test.each<[string, string | null, (response: ServerResponse) => void]>([
  ['location', '/7', (response) => response.writeHead(201, null as never, { location: '/7' }).end()],
  ['content-length', null, (response) => Object.assign(response, { statusCode: 204 }).end('done')],
])('the header %s is %s with and without a key, and in a replay', async (name, value, respond) => {
  await using shared = memory();
  await using server = createServer((request, response) =>
    idempotency(shared, { sender: () => '' })(request, response, () => respond(response)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const headers of [{}, { 'idempotency-key': 'k' }, { 'idempotency-key': 'k' }])
    expect((await fetch(url, { method: 'POST', headers })).headers.get(name)).toBe(value);
  server.closeAllConnections();
});

test('an interrupted upload is detected even if the application has added a stream property to the response', async () => {
  await using shared = memory();
  const [client, stored] = [new AbortController(), [] as string[]];
  await using server = createServer((request, response) => {
    Object.assign(response, { stream() {} });
    // Express 4 sets this if no parser has read the body.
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
  const init = { method: 'POST', headers, body: 'photo' };
  await fetch(url, { ...init, signal: client.signal }).catch(() => {});
  await expect.poll(async () => (await fetch(url, init)).status, { timeout: 10_000 }).toBe(200);
  expect(stored).toEqual(['photo']);
  server.closeAllConnections();
});

test('a 503 that follows output to a disconnected client does not free the key', async () => {
  await using shared = memory();
  const client = new AbortController();
  await using server = createServer((request, response) => {
    const left = once(response, 'close');
    idempotency(shared, { sender: () => '' })(request, response, async () => {
      if (client.signal.aborted) return response.end('done again');
      client.abort();
      await left;
      response.write('paid');
      return Object.assign(response, { statusCode: 503 }).end('later');
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const init = { method: 'POST', headers: { 'idempotency-key': 'k' } };
  await fetch(url, { ...init, signal: client.signal }).catch(() => {});
  await expect.poll(async () => (await fetch(url, init)).status, { timeout: 10_000 }).toBe(500);
  server.closeAllConnections();
});
