import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { memory } from '../../backends/memory/index.ts';
import { answerExpress } from './express.ts';

test.each([
  ['', 200],
  ['unread', 415],
])('chunks of "%s" that no parser has read are answered with %i', async (body, status) => {
  await using shared = memory();
  await using server = createServer((asked, response) => {
    void answerExpress(shared, {}, asked, response, (error) => response.writeHead(Object(error).status ?? 200).end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const headers = { 'idempotency-key': 'k', 'transfer-encoding': 'chunked' };
  const [answer] = await once(
    request({ host: '127.0.0.1', port, method: 'POST', headers, agent: false }).end(body),
    'response',
  );
  expect(answer.resume().statusCode).toBe(status);
});
