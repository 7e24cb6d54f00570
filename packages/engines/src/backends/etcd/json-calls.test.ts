import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test, vi } from 'vitest';
import { JsonCalls, Refusal, translated } from './json-calls.ts';

test.each([
  [1, 'grpc: the client connection is closing', 'unavailable'],
  [2, 'raft proposal dropped', 'unavailable'],
  [2, 'OK: HTTP status code 200; transport: missing content-type field', 'unavailable'],
  [13, 'stream terminated by RST_STREAM', 'unavailable'],
  [2, 'context canceled', 'unavailable'],
  [15, 'etcdserver: corrupt cluster', 'unavailable'],
  [3, 'etcdserver: key is not provided', 'refused'],
])('the code %i with the message "%s" is %s', (grpcCode, message, code) => {
  expect(translated(new Refusal(grpcCode, message))).toMatchObject({ code });
});

test('an error of a proxy is an outage, and a 404 only once etcd has responded', async () => {
  const answers: [number, string][] = [
    [404, 'no'],
    [408, 'too slow'],
    [429, 'later'],
    [500, '{"message":"no member"}'],
    [503, '{"code":503,"message":"no member"}'],
    [200, '{"status":"maintenance"}'],
    [200, '{"header":{}}'],
    [404, 'no'],
    [404, '{"error":{"code":404}}'],
    [200, '<p>Back soon'],
    [200, '{"status":"maintenance"}'],
    [302, '{}'],
    [503, 'null'],
  ];
  const server = createServer((_request, response) => {
    const [status, text] = answers.shift()!;
    response.writeHead(status).end(text);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const calls = new JsonCalls([`127.0.0.1:${(server.address() as AddressInfo).port}`]);
  const seen: unknown[] = [];
  while (answers.length > 0) seen.push(await calls.ask('/v3/kv/range', {}).catch(({ code }) => code));
  expect(seen).toEqual([
    ...['refused', 'unavailable', 'unavailable', 'unavailable', 'unavailable', 'refused'],
    { header: {} },
    ...Array<string>(6).fill('unavailable'),
  ]);
  server.close();
});

test.each([true, false])('a learner is skipped, whether or not the call is repeatable: %s', async (isRepeatable) => {
  const answers = [
    [400, '{"code":9,"message":"etcdserver: rpc not supported for learner"}'],
    [200, '{"header":{}}'],
  ] as const;
  const servers = answers.map(([status, text]) => createServer((_, response) => response.writeHead(status).end(text)));
  for (const server of servers) await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const calls = new JsonCalls(servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`));
  expect(await calls.ask('/v3/lease/grant', {}, { isRepeatable }, () => true)).toEqual({ header: {} });
  for (const server of servers) server.close();
});

test('authentication can be disabled and enabled again under a running application', async () => {
  let token: string | undefined = 'first';
  const server = createServer(({ url, headers: { authorization } }, response) => {
    const isLogin = url === '/v3/auth/authenticate';
    if (isLogin ? token !== undefined : authorization === token)
      return response.end(JSON.stringify({ header: {}, token }));
    const ofCall = authorization === undefined ? 'user name is empty' : 'invalid auth token';
    return response
      .writeHead(400)
      .end(JSON.stringify({ code: 9, message: isLogin ? 'authentication is not enabled' : ofCall }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const calls = new JsonCalls([`127.0.0.1:${(server.address() as AddressInfo).port}`], {
    username: 'a',
    password: 'b',
  });
  for (token of ['first', undefined, 'second']) expect(await calls.ask('/v3/kv/range', {})).toHaveProperty('header');
  server.close();
});

test('a write that reaches the quota has an unknown outcome', () => {
  expect(translated(new Refusal(8, 'mvcc: database space exceeded')).outcome).toBe('unknown');
});

test('a token that gets no response is replaced, but not after a short stall', async () => {
  let logins = 0;
  await using server = createServer(({ url, headers }, response) => {
    if (url === '/v3/auth/authenticate') logins += 1;
    if (headers.authorization !== '1') response.end(JSON.stringify({ header: {}, token: String(logins) }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const calls = new JsonCalls([`127.0.0.1:${(server.address() as AddressInfo).port}`], {
    username: 'a',
    password: 'b',
  });
  const ask = () => calls.ask('/v3/kv/range', {}, { timeoutMs: 100 }).catch(({ outcome }) => outcome);
  expect([await ask(), await ask(), logins]).toEqual(['unknown', 'unknown', 1]);
  const now = performance.now.bind(performance);
  using _later = vi.spyOn(performance, 'now').mockImplementation(() => now() + 15_000);
  await expect.poll(ask, { timeout: 10_000 }).toMatchObject({ token: '2' });
  server.closeAllConnections();
});
