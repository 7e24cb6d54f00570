/** Every probe here goes to a server that the test has started on loopback. */
import { readFileSync } from 'node:fs';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer as createHttpsServer, get } from 'node:https';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { Authority } from '../../servers/certificates.fixture.ts';
import { eventually, HOST, httpServer, listening, scratchDirectory, startDiscoveryNode } from './node.fixture.ts';

/** Answers `grpc.health.v1.Health/Check` with SERVING for the empty service name, and NOT_SERVING for any other. */
function grpcServer(): Promise<number> {
  const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    stream.once('data', (request: Buffer) => {
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      stream.end(Buffer.of(0, 0, 0, 0, 2, 8, request.length === 5 ? 1 : 2));
    });
  });
  return listening(server);
}

test('HTTP, TCP and gRPC checks report their targets, follow no redirect and store no response', async () => {
  const { api } = await startDiscoveryNode();
  const paths = new Set<string>();
  const http = await httpServer((request, response) => {
    paths.add(`${request.method} ${request.url} ${request.headers['x-probe']}`);
    response.writeHead(Number(request.url!.slice(1)) || 200, 'secret', { location: '/elsewhere' }).end('secret');
  });
  const { cert, key } = new Authority(scratchDirectory()).issue('secret', 'DNS:secret');
  const https = await listening(createHttpsServer({ cert, key }, (_, response) => response.end()));
  const [grpc, [closed]] = [await grpcServer(), await freePorts(1)];
  const cases: [expected: string, check: object][] = [
    [
      'passing 200 OK',
      { HTTP: `http://localhost:${http}/200`, Method: 'POST', Header: { 'X-Probe': ['1'] }, Body: 'b' },
    ],
    ['warning 429 Too Many Requests', { HTTP: `http://${HOST}:${http}/429` }],
    ['critical 302 Found (redirects are not followed)', { HTTP: `http://${HOST}:${http}/302` }],
    ['critical UNABLE_TO_VERIFY_LEAF_SIGNATURE', { HTTP: `https://${HOST}:${https}/` }],
    ['passing 200 OK', { HTTP: `https://${HOST}:${https}/`, TLSSkipVerify: true }],
    ['passing Success', { TCP: `${HOST}:${http}` }],
    ['critical ECONNREFUSED', { TCP: `${HOST}:${closed}` }],
    ['passing success', { GRPC: `${HOST}:${grpc}` }],
    ['critical not serving', { GRPC: `${HOST}:${grpc}/orders` }],
    ['critical ECONNREFUSED', { GRPC: `${HOST}:${closed}` }],
  ];
  await api.register({ Name: 'web', Checks: cases.map(([, check]) => ({ ...check, Interval: '1s' })) });
  await eventually(async () => {
    const { text } = await api.send('GET health/checks/web');
    const checks: { Status: string; Output: string }[] = JSON.parse(text);
    expect(checks.map(({ Status, Output }) => `${Status} ${Output.split(': ')[1]}`)).toEqual(cases.map(([is]) => is));
    expect(text).not.toContain('secret');
  });
  expect([...paths].sort()).toEqual(['GET /302 undefined', 'GET /429 undefined', 'POST /200 1']);
});

test("checks of the node's own ports are refused", async () => {
  const { node, api } = await startDiscoveryNode();
  for (const TCP of [node.addresses.http, node.addresses.consul, node.addresses.dns]) {
    const registration = api.register({ Name: 'web', Check: { TCP, Interval: '1s' } });
    await expect(registration).rejects.toThrow(/^400 .* belongs to this cluster/);
  }
});

const usersNamed = (...names: string[]) =>
  names.flatMap((name) => [
    { action: 'add-user', user: name, password: 'pass' } as const,
    { action: 'add-role', role: name } as const,
    { action: 'grant-role', user: name, role: name } as const,
  ]);

test.each([undefined, 'app'])("the cluster's users and permissions apply, with dnsUser %s", async (dnsUser) => {
  const auditLog = join(scratchDirectory(), 'audit.log');
  const { node, api, resolver } = await startDiscoveryNode({ dnsUser, auditLog });
  for (const Name of ['web', 'db']) await api.register({ Name });
  await using client = await node.client();
  const [key, rangeEnd] = ['/', '0'].map((end) => Buffer.from(`quorate/record/instances/web${end}`));
  for (const change of [
    ...usersNamed('root', 'app'),
    { action: 'permit', role: 'app', permission: { access: 'read-write', key: key!, rangeEnd } } as const,
    { action: 'enable' } as const,
  ])
    await client.cluster.changeUsers(change);
  const as = (token: string, line: string, body?: unknown) => api.send(line, body, { 'x-consul-token': token });
  for (const token of ['', 'app:wrong', 'not-a-token'])
    expect((await as(token, 'GET health/service/web')).status).toBe(403);
  expect((await as('root:pass', 'GET catalog/services')).text).toBe('{"db":[],"web":[]}');
  expect((await as('root:pass', 'GET health/service/db')).status).toBe(200);
  expect((await as('app:pass', 'GET catalog/services')).text).toBe('{"web":[]}');
  for (const line of ['GET health/service/db', 'PUT agent/service/deregister/db', 'PUT kv/a', 'GET kv/a'])
    expect((await as('app:pass', line)).status, line).toBe(403);
  expect((await as('app:pass', 'PUT agent/service/register', { Name: 'web', Check: { TTL: '1h' } })).status).toBe(200);
  expect((await as('app:pass', 'PUT agent/check/pass/service:web')).status).toBe(200);
  const resolve = (name: string) => resolver.resolve4(`${name}.service.consul`).then(String, ({ code }) => code);
  await eventually(async () => expect(await resolve('web')).toBe(dnsUser === undefined ? 'EREFUSED' : HOST));
  expect(await resolve('db')).toBe('EREFUSED');
  await eventually(() => expect(readFileSync(auditLog, 'utf8')).toMatch(/"protocol":"consul".*"user":"app".*"txn"/));
});

test('a lock needs permission on sessions and on its own key, and a node on its own record', async () => {
  const { node, api } = await startDiscoveryNode();
  await using client = await node.client();
  const permit = (prefix: string) => {
    const [key, rangeEnd] = [Buffer.from(`${prefix}/`), Buffer.from(`${prefix}0`)];
    return { action: 'permit', role: 'app', permission: { access: 'read-write', key, rangeEnd } } as const;
  };
  for (const change of [...usersNamed('root', 'app', 'nobody'), permit('consul/session/id'), permit('consul/kv/app')])
    await client.cluster.changeUsers(change);
  await client.cluster.changeUsers({ action: 'enable' });
  const as = (user: string, line: string) => api.send(line, undefined, { 'x-consul-token': `${user}:pass` });
  const { ID } = JSON.parse((await as('app', 'PUT session/create')).text);
  expect((await as('app', `PUT kv/app/leader?acquire=${ID}`)).text).toBe('true');
  for (const line of [`PUT kv/other?acquire=${ID}`, 'PUT agent/maintenance?enable=true'])
    expect((await as('app', line)).status, line).toBe(403);
  const sessionCalls = [
    'PUT session/create',
    'GET session/list',
    `PUT session/renew/${ID}`,
    `PUT session/destroy/${ID}`,
  ];
  for (const line of [...sessionCalls, `PUT kv/app/leader?release=${ID}`, 'DELETE kv/app/leader'])
    expect((await as('nobody', line)).status, line).toBe(403);
  await as('app', `PUT session/destroy/${ID}`);
  expect((await as('app', 'GET kv/app/leader')).text).toMatch(/"LockIndex":1,(?!.*Session)/);
  expect((await as('app', 'DELETE kv/app/leader')).text).toBe('true');
});

test('with TLS, the Consul port requires a client certificate', async () => {
  const authority = new Authority(scratchDirectory());
  const { certFile, keyFile, cert, key } = authority.issue('one', `IP:${HOST}`);
  const { api } = await startDiscoveryNode({ tlsCa: authority.caFile, tlsCert: certFile, tlsKey: keyFile });
  const statusWith = (more: object) =>
    new Promise((resolve, reject) => {
      const options = { host: HOST, port: api.port, path: '/v1/catalog/services', ca: authority.ca, agent: false };
      get({ ...options, ...more }, (response) => resolve(response.resume().statusCode)).on('error', reject);
    });
  expect([await statusWith({ cert, key }), await statusWith({})]).toEqual([200, 403]);
  expect((await api.send('GET catalog/services')).status).toBe(403);
});
