import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { connect, createServer } from 'node:net';
import { CoreError } from '@quorate/cluster/core';
import { GrpcClient, RANGE, SNAPSHOT } from '@quorate-private/bench/etcd-client';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type EtcdGateway, startEtcdGateway } from '../index.ts';
import { isServing } from '../services/health.ts';
import { FakeCore } from '../testing/fake-core.fixture.ts';
import { JsonSplitter } from './json-splitter.ts';
import { Http1Server } from './server.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
let fake: FakeCore;
let gateway: EtcdGateway;
let base: string;
beforeEach(async () => {
  fake = new FakeCore();
  gateway = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log });
  base = `http://127.0.0.1:${gateway.address.port}`;
});
afterEach(() => gateway.close());

const get = async (path: string, init?: RequestInit) => {
  const response = await fetch(base + path, init);
  return [response.status, JSON.parse(await response.text())];
};

test('/health is true only with a leader, no fault and a successful read', async () => {
  expect(await get('/health')).toEqual([200, { health: 'true' }]);
  expect(fake.ranges[0]!.options).toEqual({ timeoutMs: 1000 });
  fake.onRange = () => Promise.reject(new CoreError('timed-out', 'no majority'));
  const failed = (reason: string) => [503, { health: 'false', reason: expect.stringContaining(reason) }];
  expect(await get('/health')).toEqual(failed('cannot read'));
  fake.onRange = async () => ({ kind: 'range', revision: 2, kvs: [], more: false, count: 0 });
  fake.leader = undefined;
  expect(await get('/health')).toEqual(failed('RAFT NO LEADER'));
});

test('reports the configured etcd version', async () => {
  const other = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log, etcdVersion: '3.6.14' });
  const ask = async (path: string) => (await fetch(`http://127.0.0.1:${other.address.port}${path}`)).text();
  expect(JSON.parse(await ask('/version'))).toEqual({ etcdserver: '3.6.14', etcdcluster: '3.6.0' });
  expect(await ask('/metrics')).toContain('server_version="3.6.14"');
  await other.close();
  for (const etcdVersion of ['3.3.27', '3.6', '4.0.0', 'v3.5.1'])
    await expect(startEtcdGateway(fake.core, { ...other.address, log, etcdVersion })).rejects.toThrow('etcdVersion');
});

test('/livez and /readyz run etcd’s checks individually, together, or with exclusions', async () => {
  const ask = async (path: string) => {
    const response = await fetch(base + path);
    return [response.status, await response.text()];
  };
  expect(await ask('/livez')).toEqual([200, 'ok\n']);
  expect(await ask('/readyz?verbose')).toEqual([
    200,
    '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n',
  ]);
  fake.onRange = async () => {
    if (fake.ranges.at(-1)!.options === undefined) throw new Error('no options');
    if (!('serializable' in fake.ranges.at(-1)!.options!)) throw new CoreError('timed-out', 'no majority');
    return { kind: 'range', revision: 2, kvs: [], more: false, count: 0 };
  };
  expect((await ask('/livez/serializable_read'))[0]).toBe(200);
  expect(await ask('/readyz/linearizable_read')).toEqual([503, '[-]linearizable_read failed: no majority\n']);
  expect((await ask('/readyz'))[0]).toBe(503);
  expect((await ask('/readyz?exclude=linearizable_read&exclude=newer'))[0]).toBe(200);
  fake.leader = undefined;
  expect((await ask('/health'))[0]).toBe(503);
  expect(await get('/health?serializable=true')).toEqual([200, { health: 'true' }]);
  fake.alarms = [{ alarm: 'corrupt', memberId: 7 }];
  expect((await ask('/readyz/data_corruption'))[0]).toBe(503);
  expect((await ask('/livez/linearizable_read'))[0]).toBe(404);
});

test('an alarm fails /health unless excluded, and never fails the gRPC health check', async () => {
  const raise = (...alarms: string[]) => {
    fake.alarms = alarms.map((alarm) => ({ alarm, memberId: 7 }));
  };
  raise('no-space');
  expect(await get('/health')).toEqual([503, { health: 'false', reason: 'ALARM NOSPACE' }]);
  expect(await get('/health?exclude=NOSPACE')).toEqual([200, { health: 'true' }]);
  expect(isServing(fake.core)).toBe(true);
  raise('no-space', 'corrupt');
  expect(await get('/health?exclude=NOSPACE')).toEqual([503, { health: 'false', reason: 'ALARM CORRUPT' }]);
  expect(await get('/health?exclude=NOSPACE&exclude=CORRUPT')).toEqual([200, { health: 'true' }]);
});

test('a member is healthy once the member list contains its client URL', async () => {
  const clientUrl = 'http://db.example:2379';
  const other = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log, clientUrl });
  const health = async () => (await fetch(`http://127.0.0.1:${other.address.port}/health`)).status;
  expect(await health()).toBe(503);
  const member = { id: 7, name: 'a', peerAddress: 'db.example:7410', clientUrls: [clientUrl], isLearner: false };
  (fake.core.members as unknown[]).push(member);
  expect(await health()).toBe(200);
  await other.close();
});

/** Uses `node:http`, because `fetch` does not let callers set the headers that browsers control. */
const raw = (path: string, headers: Record<string, string>, body = '{"key":"YQ=="}', method = 'POST') =>
  new Promise<{ status: number; headers: IncomingHttpHeaders; text: string }>((resolve, reject) => {
    const call = httpRequest(base + path, { method, headers }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => resolve({ status: response.statusCode!, headers: response.headers, text }));
    });
    call.on('error', reject);
    call.end(body);
  });

test('rejects cross-site requests on every path, and names the setting that allows them', async () => {
  for (const path of ['/v3/kv/put', '/v3beta/kv/put', '/v3/kv/txn', '/health']) {
    for (const headers of [{ origin: 'http://pages.example' }, { host: 'pages.example' }, { origin: 'null' }]) {
      const { status, text } = await raw(path, headers as Record<string, string>);
      expect([path, status, JSON.parse(text).message]).toEqual([path, 403, expect.stringContaining('allowedSites')]);
    }
  }
  expect(fake.writes).toEqual([]);
  expect((await raw('/v3/kv/put', { origin: base })).status).toBe(200);
});

test('an allowed origin passes the preflight, writes, and can read the response', async () => {
  const allowedSites = ['https://app.example'];
  const other = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log, allowedSites });
  base = `http://127.0.0.1:${other.address.port}`;
  const origin = 'https://app.example';
  const asked = await raw('/v3/kv/put', { origin, 'access-control-request-method': 'POST' }, '', 'OPTIONS');
  expect([asked.status, asked.headers['access-control-allow-headers']]).toEqual([
    204,
    expect.stringContaining('content-type'),
  ]);
  const { status, headers } = await raw('/v3/kv/put', { origin });
  expect([status, headers['access-control-allow-origin'], fake.writes.length]).toEqual([200, origin, 1]);
  await other.close();
  await expect(startEtcdGateway(fake.core, { ...other.address, log, allowedSites: ['a/b'] })).rejects.toThrow(
    'allowedSites',
  );
});

test('keeps an idle connection open', async () => {
  const { headers } = await raw('/v3/kv/range', { connection: 'keep-alive' });
  expect(Number(/^timeout=(\d+)$/.exec(String(headers['keep-alive']))?.[1])).toBeGreaterThan(86_400);
});

test('reads the deadline from a header, and rejects a malformed one', async () => {
  const ask = async (timeout: string) => {
    const { status, text } = await raw('/v3/kv/range', { 'grpc-timeout': timeout });
    return [status, JSON.parse(text).message];
  };
  for (const wrong of ['soon', '5', 'S', '1.5S', '5 S'])
    expect(await ask(wrong)).toEqual([400, `invalid grpc-timeout: ${wrong}`]);
  for (const past of ['1n', '0S', '-5S']) expect(await ask(past)).toEqual([504, 'context deadline exceeded']);
  expect(fake.ranges).toEqual([]);
  expect((await ask('123456789S'))[0]).toBe(200);
  expect(fake.ranges[0]!.options).toEqual({ timeoutMs: 7000 });
  fake.onRange = () => new Promise(() => {});
  expect(await ask('20m')).toEqual([504, 'context deadline exceeded']);
});

test('reports a stream failure in the format of etcd’s gateway', async () => {
  const headers = { 'grpc-timeout': '50m' };
  const { text } = await raw('/v3/watch', headers, '{"create_request":{"key":"YQ=="}}');
  const [created, error] = text.trim().split('\n');
  expect(JSON.parse(created!).result.created).toBe(true);
  expect(JSON.parse(error!).error).toMatchObject({
    grpc_code: 4,
    http_code: 504,
    message: 'context deadline exceeded',
    http_status: 'Gateway Timeout',
  });
});

test('uses the first object of the body as the request, and treats null as an empty request', async () => {
  const { status } = await raw('/v3/kv/put', {}, '{"key":"YQ=="} {"key":"Yg=="} and more');
  expect([status, fake.writes.length]).toEqual([200, 1]);
  expect((await raw('/v3/maintenance/alarm', {}, 'null')).status).toBe(200);
});

test('errors for unknown paths and methods list the valid ones', async () => {
  expect(await get('/nope')).toEqual([404, expect.objectContaining({ error: expect.stringContaining('/metrics') })]);
  expect(await get('/v3/kv/put')).toEqual([405, expect.objectContaining({ error: '/v3/kv/put takes POST, not GET' })]);
  expect(await get('/health', { method: 'POST' })).toEqual([405, expect.anything()]);
});

test('an unsupported HTTP method gets an Allow header', async () => {
  for (const [path, method, allowed] of [
    ['/health', 'POST', 'GET, HEAD'],
    ['/v3/kv/put', 'DELETE', 'POST'],
  ] as const) {
    const { status, headers } = await raw(path, {}, '', method);
    expect([path, status, headers.allow]).toEqual([path, 405, allowed]);
  }
});

test('accepts an absolute-form request target, as sent to a proxy', async () => {
  const call = httpRequest({ port: gateway.address.port, path: `${base}/version`, agent: false });
  const status = await new Promise((resolve) => {
    call.on('response', (response) => resolve(response.resume().statusCode)).end();
  });
  expect(status).toBe(200);
});

test('the paths of earlier API versions reach the same methods', async () => {
  const body = JSON.stringify({ key: 'YQ==' });
  expect((await get('/v3beta/kv/put', { method: 'POST', body }))[0]).toBe(200);
  expect(fake.writes.length).toBe(1);
});

test('rejects a body above the limit, and treats an empty body as an empty request', async () => {
  const body = JSON.stringify({ key: 'YQ==', value: 'A'.repeat(3_000_000) });
  expect(await get('/v3/kv/put', { method: 'POST', body })).toEqual([400, expect.objectContaining({ code: 3 })]);
  expect((await get('/v3/lease/leases', { method: 'POST' }))[0]).not.toBe(404);
});

test('rejects a write above the size limit, as gRPC does', async () => {
  const body = JSON.stringify({ key: 'YQ==', value: 'A'.repeat(2_200_000) });
  const expectedBody = { code: 3, message: 'etcdserver: request is too large' };
  expect(await get('/v3/kv/put', { method: 'POST', body })).toEqual([400, expect.objectContaining(expectedBody)]);
  expect(fake.writes).toEqual([]);
});

test('reads metadata from headers', async () => {
  fake.leader = undefined;
  const init = { method: 'POST', body: '{"key":"YQ=="}', headers: { 'grpc-metadata-hasleader': 'true' } };
  const expectedBody = { error: 'etcdserver: no leader', message: 'etcdserver: no leader', code: 14 };
  expect(await get('/v3/kv/range', init)).toEqual([503, expectedBody]);
});

test('a watch ends when its client disconnects', async () => {
  const call = httpRequest(`${base}/v3/watch`, { method: 'POST' });
  call.on('error', () => {});
  call.write('{"create_request":{"key":"YQ=="}}');
  while (fake.watchers.length === 0) await new Promise((resolve) => setImmediate(resolve));
  call.destroy();
  while (!fake.watchers[0]!.disposed) await new Promise((resolve) => setImmediate(resolve));
});

test('drops the core’s messages for a stream that has failed', async () => {
  const call = httpRequest(`${base}/v3/watch`, { method: 'POST' });
  const text = new Promise<string>((resolve) => {
    call.on('response', (response) => {
      let all = '';
      response.on('data', (chunk) => {
        all += chunk;
      });
      response.on('end', () => resolve(all));
    });
  });
  call.write('{"create_request":{"key":"YQ=="}}');
  while (fake.watchers.length === 0) await new Promise((resolve) => setImmediate(resolve));
  const closed = gateway.close();
  const kv = {
    key: Buffer.from('a'),
    value: Buffer.from('late'),
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: 0,
  };
  fake.watchers[0]!.deliver({ kind: 'events', revision: 2, events: [{ type: 'put', kv, prevKv: undefined }] });
  expect(await text).toMatch(/"created":true.*\n.*server stopped.*\n$/);
  await closed;
});

test('a stream reports only its first failure', async () => {
  const body = '{"ID":"5"} {"ID":"6"}';
  expect((await get('/v3/lease/keepalive', { method: 'POST', body }))[0]).toBe(503);
  expect((await get('/health'))[0]).toBe(200);
});

test('splits a text into objects for any chunk boundaries', () => {
  const text = '{"a":"}{\\"","b":{"c":[1,{}]}} {"d":1}\n{}';
  for (let size = 1; size < text.length; size++) {
    const splitter = new JsonSplitter(100);
    const out: unknown[] = [];
    for (let at = 0; at < text.length; at += size) out.push(...splitter.push(text.slice(at, at + size)));
    expect(out).toEqual([{ a: '}{"', b: { c: [1, {}] } }, { d: 1 }, {}]);
    expect(splitter.partial).toBe(false);
  }
});

test('rejects an oversized object or a value that is not an object', () => {
  expect(() => new JsonSplitter(5).push('{"a":12345')).toThrow(/exceeds the limit of 5 characters/);
  expect(() => new JsonSplitter(50).push('1 {"a":1}')).toThrow(SyntaxError);
});

test('does not quote invalid JSON in the error', () => {
  expect(() => new JsonSplitter(50).push('{"password":sesame}')).toThrow(/^the body is not valid JSON: [^"]*$/);
});

test('a large range has the same JSON as a small one, although it is serialised in parts', async () => {
  const kvs = Array.from({ length: 5000 }, (_, i) => {
    const key = Buffer.from(`ä${i}`);
    return { key, value: Buffer.from(String(i)), createRevision: 2, modRevision: 2, version: 1, lease: 0 };
  });
  fake.onRange = async () => ({ kind: 'range', revision: 2, kvs, more: true, count: 6000 });
  const [status, answer] = await get('/v3/kv/range', { method: 'POST', body: '{"key":"YQ==","range_end":"AA=="}' });
  expect([status, answer.header.revision, answer.more, answer.count]).toEqual([200, '2', true, '6000']);
  expect(answer.kvs.map((kv: { value: string }) => Buffer.from(kv.value, 'base64').toString())).toEqual(
    kvs.map((_, i) => String(i)),
  );
});

test('/metrics has the metrics of etcd’s published alerts, including call counts by status', async () => {
  await raw('/v3/kv/put', {}, '{"key":"YQ=="}');
  const client = await GrpcClient.connect(gateway.address);
  await client.unary(RANGE, { ...RANGE.request.create(), key: Buffer.from('a') });
  await new Promise((ended) => {
    const snapshot = client.stream(SNAPSHOT, { message() {}, ended });
    snapshot.send(SNAPSHOT.request.create());
    snapshot.end();
  });
  client.close();
  const text = await (await fetch(`${base}/metrics`)).text();
  for (const name of [
    'etcd_server_has_leader',
    'etcd_server_leader_changes_seen_total',
    'etcd_server_proposals_failed_total',
    'etcd_server_proposals_pending',
    'etcd_server_quota_backend_bytes',
    'etcd_mvcc_db_total_size_in_bytes',
    'etcd_mvcc_db_total_size_in_use_in_bytes',
  ]) {
    expect(text).toMatch(new RegExp(`^${name} \\d+$`, 'm'));
  }
  expect(text).toContain(
    'grpc_server_handled_total{grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Range",grpc_code="OK"} 1',
  );
  expect(text).toMatch(/\{grpc_type="server_stream",[^}]*grpc_method="Snapshot",grpc_code="Unimplemented"\} 1/);
});

test('times out headers that trickle in without ending', async () => {
  const sites = { objectionTo: () => undefined } as never;
  const server = new Http1Server({
    core: fake.core,
    grpc: {} as never,
    sites,
    isHealthy: () => true,
    etcdVersion: '3.4.0',
    headersTimeoutMs: 50,
  });
  const port = createServer((socket) => server.take(socket, Buffer.alloc(0)));
  await new Promise<void>((resolve) => port.listen(0, '127.0.0.1', resolve));
  const socket = connect((port.address() as { port: number }).port, '127.0.0.1');
  socket.write('GET /version HTTP/1.1\r\n');
  const drip = setInterval(() => socket.write('a: b\r\n'), 10);
  const received: string[] = [];
  socket.on('data', (chunk) => received.push(String(chunk))).on('error', () => {});
  await new Promise((resolve) => socket.on('close', resolve));
  clearInterval(drip);
  expect(received.join('')).toMatch(/^HTTP\/1\.1 408/);
  port.close();
  server.closeAll();
});

test('preserves all digits of 64-bit integers, and changes nothing else', () => {
  const text = '{"ID": 7587869753155676421,"ids":[-9223372036854775807,5],"a\\":1234567890123456":0.1234567890123456}';
  expect(new JsonSplitter(200).push(text)).toEqual([
    { ID: '7587869753155676421', ids: ['-9223372036854775807', 5], 'a":1234567890123456': 0.1234567890123456 },
  ]);
});
