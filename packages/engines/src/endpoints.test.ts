import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { Endpoints } from './endpoints.ts';

test('what waits for a connection to a silent address goes to the next one, and is not sent there later', async () => {
  let unanswered = 0;
  const servers = [createServer(() => (unanswered += 1)), createServer((_request, response) => response.end('here'))];
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const endpoints = new Endpoints('it', addresses, 'example', undefined, 2);
  const asked = Array.from({ length: 20 }, () => endpoints.ask({ method: 'GET', path: '/', isRepeatable: true }));
  expect((await Promise.all(asked)).map(({ text }) => text)).toEqual(asked.map(() => 'here'));
  expect(unanswered).toBe(2);
  for (const server of servers) server.close().closeAllConnections();
});
