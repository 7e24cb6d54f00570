import { once } from 'node:events';
import { createServer, globalAgent } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { expect, test, vi } from 'vitest';
import { ConsulClient } from '../consul/client.ts';
import { consul } from '../consul/consul.ts';
import { etcd } from '../etcd/etcd.ts';
import { JsonCalls } from '../etcd/json-calls.ts';
import { Endpoints } from './endpoints.ts';

test('requests queued for a silent address move to the next one, and are not sent to the first later', async () => {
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

test.each([200, 404, 408, 429])('an address whose proxy responds with %i is skipped', async (status) => {
  const servers = [
    createServer((_request, response) => response.writeHead(status).end(`{"code":${status}}`)),
    createServer((_request, response) => response.end('{"Results":[],"header":{}}')),
  ];
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const endpoints = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  expect(await new JsonCalls(endpoints).ask('/v3/kv/range', {})).toHaveProperty('header');
  expect(await new ConsulClient({ endpoints }).readAll('a')).toEqual([]);
  for (const server of servers) server.close().closeAllConnections();
});

test.each([consul, etcd])('close() of $name leaves none of its own connections open', async (open) => {
  const server = createServer((_request, response) => response.end('{"Results":[],"header":{"revision":"1"}}'));
  server.keepAliveTimeout = 0;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const connections = promisify(server.getConnections.bind(server));
  const shared = open({ endpoints: [`127.0.0.1:${(server.address() as AddressInfo).port}`] });
  await Promise.allSettled(['a', 'b', 'c'].map((key) => shared.backend.records.list(key)));
  expect(await connections()).toBe(3);
  await shared.close();
  await expect.poll(() => connections(), { timeout: 10_000 }).toBe(0);
  server.close();
});

test('the tls option with a plain address is refused', () => {
  expect(() => new Endpoints('it', ['https://a:1', 'b:2'], 'example', {})).toThrow('use https://b:2');
});

test('an address with a path is refused, unless requests go there anyway', () => {
  const addresses = ['a:1', 'a:1/', 'a:1/v3', 'http://b:2/staging'];
  expect(() => new Endpoints('it', addresses, 'example')).toThrow('path /staging');
});

test('an address with a query is refused with an error that does not contain it', () => {
  expect(() => new Endpoints('it', ['a:1?token=secret'], 'example')).toThrow('/?…, because');
});

test('a renewal does not wait behind a burst of other requests', async () => {
  const seen: unknown[] = [];
  await using server = createServer(({ url }, response) => response.end(String(seen.push(url))));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoints = new Endpoints('it', [`127.0.0.1:${(server.address() as AddressInfo).port}`], '', undefined, 1);
  const burst = Array.from({ length: 20 }, () => endpoints.ask({ method: 'GET', path: '/' }));
  const renewals = [1, 2].map(() => endpoints.ask({ method: 'GET', path: '/renew', timeoutMs: 5000 }));
  await Promise.all([...burst, ...renewals]);
  expect(seen.slice(0, 4)).toEqual(['/', '/renew', '/', '/renew']);
});

test('a Consul token may end with a newline', async () => {
  const seen: unknown[] = [];
  await using server = createServer(({ headers }, response) => {
    seen.push(headers['x-consul-token']);
    response.end('{"Results":[]}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  await new ConsulClient({ endpoints, token: 'made-up\n' }).readAll('a');
  // An empty list is followed by a permission check and a second read.
  expect(seen).toEqual(['made-up', 'made-up', 'made-up']);
});

test('if all addresses are slow, the last one gets the full timeout', async () => {
  await using server = createServer((_request, response) => void setTimeout(() => response.end('late'), 2500));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const endpoints = new Endpoints('it', [address, address], '');
  expect((await endpoints.ask({ method: 'GET', path: '/', isRepeatable: true })).text).toBe('late');
});

test('long polls do not use the global agent, which may lead to a proxy', async () => {
  using used = vi.spyOn(globalAgent as unknown as { addRequest(): void }, 'addRequest');
  const server = createServer((_request, response) => response.end('here\n')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const endpoints = new Endpoints('it', [`127.0.0.1:${(server.address() as AddressInfo).port}`], 'example');
  const request = { method: 'GET', path: '/', isRepeatable: true, signal: new AbortController().signal } as const;
  await endpoints.ask(request);
  expect((await endpoints.follow(request, 20_000, request.signal).next()).value).toBe('here');
  expect(used).not.toHaveBeenCalled();
  server.close().closeAllConnections();
});

test('cancelling a long poll does not move other requests to another address', async () => {
  const waiting = new AbortController();
  const servers = ['first', 'second'].map((name) =>
    createServer(({ url }, response) => (url === '/wait' ? waiting.abort() : response.end(name))),
  );
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const endpoints = new Endpoints('it', addresses, 'example');
  await expect(endpoints.ask({ method: 'GET', path: '/wait', signal: waiting.signal })).rejects.toThrow('aborted');
  expect((await endpoints.ask({ method: 'GET', path: '/' })).text).toBe('first');
  for (const server of servers) server.close().closeAllConnections();
});

test('a slow response does not switch to an address that has just failed', async () => {
  let failures = 0;
  const delaysMs = [1600, 0];
  await using dead = createServer(({ socket }) => socket.destroy() && failures++);
  await using slow = createServer((_request, response) => void setTimeout(() => response.end(), delaysMs.shift()));
  await Promise.all([dead, slow].map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const addresses = [dead, slow].map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const endpoints = new Endpoints('it', addresses, '');
  for (const _ of [1, 2]) await endpoints.ask({ method: 'GET', path: '/', isRepeatable: true });
  expect(failures).toBe(1);
});

test('one permanent refusal among two unreachable addresses is an outage', async () => {
  const servers = [1, 2, 3].map(() => createServer(({ socket }) => socket.destroy()));
  await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  const [a, b, c] = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const ask = (...addresses: string[]) =>
    new Endpoints('it', addresses, 'example').ask({ method: 'GET', path: '/', isRepeatable: true });
  await expect(ask(`https://${c}`)).rejects.toMatchObject({ code: 'refused' });
  await expect(ask(a!, b!, `https://${c}`)).rejects.toMatchObject({ code: 'unavailable' });
  for (const server of servers) server.close();
});

test.each([
  ['forgotten', 1],
  ['reset', 0],
])('idle connections that a proxy has %s cost %i requests', async (how, cost) => {
  const used = new Set<unknown>();
  await using server = createServer(({ socket }, response) => {
    if (!used.has(socket)) response.end('here');
    else if (how === 'reset') socket.resetAndDestroy();
    used.add(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoints = new Endpoints('it', [`127.0.0.1:${(server.address() as AddressInfo).port}`], 'example');
  const ask = (timeoutMs?: number) => endpoints.ask({ method: 'GET', path: '/', isRepeatable: true, timeoutMs });
  await Promise.all([ask(), ask(), ask(), ask()]);
  for (let i = 0; i < cost; i++) await expect(ask(50)).rejects.toThrow('no response');
  expect((await ask()).text).toBe('here');
});
