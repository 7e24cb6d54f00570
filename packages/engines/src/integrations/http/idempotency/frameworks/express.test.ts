import { once } from 'node:events';
import { createServer, request } from 'node:http';
import http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { memory } from '../../../../backends/memory/index.ts';
import { handleExpress } from './express.ts';

test.each([
  ['', 200],
  ['unread', 415],
])('a chunked body "%s" that no parser has read gets %i', async (body, status) => {
  await using shared = memory();
  await using server = createServer((incoming, response) => {
    void handleExpress(shared, { sender: () => '' }, incoming, response, (error) =>
      response.writeHead(Object(error).status ?? 200).end(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const headers = { 'idempotency-key': 'k', 'transfer-encoding': 'chunked' };
  const [reply] = await once(
    request({ host: '127.0.0.1', port, method: 'POST', headers, agent: false }).end(body),
    'response',
  );
  expect(reply.resume().statusCode).toBe(status);
});

test.each([
  ['pay 1', 'pay 1', 200],
  ['pay 1', 'pay 999', 422],
  ['', '', 200],
  ['', 'pay 1', 422],
])('over HTTP/2 without a length, the body "%s" and then "%s" gets %i', async (first, second, status) => {
  await using shared = memory();
  const server = http2.createServer((incoming, response) => {
    void handleExpress(shared, { sender: () => '' }, incoming as never, response as never, () =>
      incoming.pipe(response),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = http2.connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => client.close(() => server.close()));
  const statusOf = async (body: string): Promise<number> => {
    const stream = client.request({ ':method': 'POST', 'idempotency-key': 'k' }).end(body);
    const [[headers]] = await Promise.all([once(stream, 'response'), stream.toArray()]);
    return headers[':status'];
  };
  expect([await statusOf(first), await statusOf(second)]).toEqual([200, status]);
});
