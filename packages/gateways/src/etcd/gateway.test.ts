import http2 from 'node:http2';
import { CoreError } from '@quorate/cluster/core';
import * as client from '@quorate-private/bench/etcd-client';
import { GrpcClient } from '@quorate-private/bench/etcd-client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { GrpcCode } from './grpc/status.ts';
import { type EtcdGateway, startEtcdGateway } from './index.ts';
import { FakeCore } from './testing/fake-core.fixture.ts';

const logged: { message: string; fields: unknown }[] = [];
const keep = (message: string, fields?: unknown): void => void logged.push({ message, fields });
const log = { debug() {}, info() {}, warn: keep, error: keep };

let fake: FakeCore;
let gateway: EtcdGateway;
let grpc: GrpcClient;
beforeEach(async () => {
  logged.length = 0;
  fake = new FakeCore();
  gateway = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log, leaderLossToleranceMs: 60 });
  grpc = await GrpcClient.connect(gateway.address);
});
afterEach(async () => {
  grpc.close();
  await gateway.close();
});

const put = (key = 'a', value = '') => ({
  ...client.PUT.request.create(),
  key: Buffer.from(key),
  value: Buffer.from(value),
});
const range = () => ({ ...client.RANGE.request.create(), key: Buffer.from('a') });
const failure = (promise: Promise<unknown>) =>
  promise.then(
    () => 'no error',
    (error) => [error.code, error.message],
  );

describe('unary calls', () => {
  test('pass the request to the core and return its response with this member’s header', async () => {
    const answer = await grpc.unary(client.PUT, { ...put('k', 'v'), lease: 5, prevKv: true });
    expect(fake.writes[0]!.request).toMatchObject({ kind: 'put', lease: 5, prevKv: true, ignoreValue: false });
    expect(Buffer.from((fake.writes[0]!.request as { value: Uint8Array }).value).toString()).toBe('v');
    expect(answer).toEqual({ header: { clusterId: 1001, memberId: 7, revision: 2, raftTerm: 2 }, prevKv: undefined });
  });

  test('complete in the order in which the core completes them', async () => {
    const resolvers: (() => void)[] = [];
    fake.onWrite = () => new Promise((resolve) => resolvers.push(() => resolve({ kind: 'put', revision: 2 })));
    const done: string[] = [];
    const calls = ['a', 'b', 'c'].map((key) => grpc.unary(client.PUT, put(key)).then(() => done.push(key)));
    while (resolvers.length < 3) await new Promise((resolve) => setImmediate(resolve));
    for (const resolve of resolvers.reverse()) resolve();
    await Promise.all(calls);
    expect(done).toEqual(['c', 'b', 'a']);
  });

  test('all complete when ten thousand are concurrent', async () => {
    const full = Promise.withResolvers<void>();
    fake.onWrite = async (request) => {
      const { key } = request as { key: Uint8Array };
      await full.promise;
      return { kind: 'put', revision: Number(Buffer.from(key).toString()) };
    };
    const calls = [];
    // Node's client closes a session that has more than 5,000 unsent frames. The last 2,000 calls wait for a stream.
    while (calls.length < 12_000) {
      for (let i = 0; i < 1000; i++) calls.push(grpc.unary(client.PUT, put(`${calls.length + 2}`)));
      await expect.poll(() => fake.writes.length, { timeout: 30_000 }).toBe(Math.min(calls.length, 10_000));
    }
    full.resolve();
    const answers = await Promise.all(calls);
    expect(answers.every((answer, i) => answer.header!.revision === i + 2)).toBe(true);
  });

  test('are rejected under overload only for a client with many requests in flight', async () => {
    fake.onWrite = () => new Promise(() => {});
    const asked: number[][] = [];
    Object.assign(fake.core, {
      hasRoomFor: (...underWay: number[]) => {
        asked.push(underWay);
        return underWay[0]! <= 2;
      },
    });
    for (let i = 0; i < 2; i++) grpc.unary(client.PUT, put()).catch(() => {});
    expect(await failure(grpc.unary(client.PUT, put()))).toEqual([8, 'etcdserver: too many requests']);
    const other = await GrpcClient.connect(gateway.address);
    expect(await failure(other.unary(client.RANGE, range()))).toBe('no error');
    other.close();
    const [[, bytes]] = asked as [[number, number]];
    expect(bytes).toBeGreaterThan(0);
    expect(asked).toEqual([1, 2, 3, 1].map((requests) => [requests, requests * bytes]));
  });

  test('transfer a large value intact in both directions', async () => {
    const value = Buffer.alloc(1_400_000, 'x');
    fake.onRange = async () => {
      const { key, value: stored } = fake.writes[0]!.request as { key: Uint8Array; value: Uint8Array };
      const kv = { key, value: stored, createRevision: 2, modRevision: 2, version: 1, lease: 0 };
      return { kind: 'range', revision: 2, kvs: [kv, kv, kv], more: false, count: 3 };
    };
    await grpc.unary(client.PUT, { ...put(), value });
    const answer = await grpc.unary(client.RANGE, range());
    expect(answer.kvs.map((kv) => Buffer.compare(kv.value, value))).toEqual([0, 0, 0]);
  });
});

describe('errors', () => {
  const cases: [string, CoreError['code'], number, string][] = [
    ['an empty key', 'key-empty', GrpcCode.invalidArgument, 'etcdserver: key is not provided'],
    ['a lost leader', 'leader-changed', GrpcCode.unavailable, 'etcdserver: leader changed'],
    ['compaction', 'compacted', GrpcCode.outOfRange, 'etcdserver: mvcc: required revision has been compacted'],
    ['no space', 'no-space', GrpcCode.resourceExhausted, 'etcdserver: mvcc: database space exceeded'],
    ['corruption', 'corrupt', GrpcCode.dataLoss, 'etcdserver: corrupt cluster'],
    ['an error without an etcd equivalent', 'wrong-cluster', GrpcCode.failedPrecondition, 'etcdserver: detail'],
  ];
  for (const [name, code, status, message] of cases) {
    test(`${name} has etcd's code and message`, async () => {
      fake.onWrite = () => Promise.reject(new CoreError(code, 'detail'));
      expect(await failure(grpc.unary(client.PUT, put()))).toEqual([status, message]);
    });
  }

  test('an oversized response is not reported as an oversized request', async () => {
    fake.onWrite = () =>
      Promise.reject(new CoreError('request-too-large', 'carried out, but …', { outcome: 'applied' }));
    expect(await failure(grpc.unary(client.PUT, put()))).toEqual([8, 'carried out, but …']);
  });

  test('an unexpected error is logged in full and hidden from the client', async () => {
    fake.onWrite = () => Promise.reject(new TypeError('secret'));
    const [code, message] = (await failure(grpc.unary(client.PUT, put()))) as [number, string];
    expect([code, message]).toEqual([GrpcCode.unknown, "etcdserver: internal error, see the server's log"]);
    expect(logged).toEqual([expect.objectContaining({ fields: { error: expect.stringContaining('secret') } })]);
  });

  test('unknown services and methods fail with grpc-go’s messages', async () => {
    const at = (path: string) => failure(grpc.unary({ ...client.PUT, path }, put()));
    expect(await at('/etcdserverpb.KV/Nope')).toEqual([12, 'unknown method Nope for service etcdserverpb.KV']);
    expect(await at('/v3lockpb.Nope/Lock')).toEqual([12, 'unknown service v3lockpb.Nope']);
    for (const path of ['/nonsense', '/', '/etcdserverpb.KV']) {
      expect(await at(path)).toEqual([12, `malformed method name: "${path}"`]);
    }
  });

  test('a malformed message is rejected', async () => {
    const broken = { ...client.PUT.request, write: (w: { raw(b: Buffer): void }) => w.raw(Buffer.from([0x08, 0x01])) };
    const [code, message] = (await failure(
      grpc.unary({ ...client.PUT, request: broken as typeof client.PUT.request }, put()),
    )) as [number, string];
    expect(code).toBe(GrpcCode.internal);
    expect(message).toMatch(/error unmarshalling request: PutRequest: field key \(1\) has wire type 0/);
  });

  test('a request above the gRPC size limit fails with grpc-go’s message', async () => {
    const message = await failure(grpc.unary(client.PUT, { ...put(), value: Buffer.alloc(2_100_000) }));
    expect(message).toEqual([8, 'grpc: received message larger than max (2100008 vs. 2097152)']);
  });

  test('a write above the write size limit fails with etcd’s message', async () => {
    const value = Buffer.alloc(1_572_900);
    expect(await failure(grpc.unary(client.PUT, { ...put(), value }))).toEqual([3, 'etcdserver: request is too large']);
    await grpc.unary(client.PUT, { ...put(), value: value.subarray(0, 1_572_850) });
  });

  test('unsupported lease ids are treated as missing leases', async () => {
    const lease = -7;
    // The id is mapped to a lease that never exists, which the core rejects.
    await grpc.unary(client.PUT, { ...put(), lease });
    expect(fake.writes[0]!.request).toMatchObject({ lease: Number.MAX_SAFE_INTEGER });
    const [code, message] = (await failure(grpc.unary(client.LEASE_GRANT, { id: lease, ttl: 5 }))) as [number, string];
    expect([code, message]).toEqual([3, expect.stringMatching(/use a positive id/)]);
    expect(await grpc.unary(client.LEASE_TIME_TO_LIVE, { id: lease, keys: false })).toMatchObject({
      id: lease,
      ttl: -1,
    });
  });

  test('revisions outside the safe integer range are clamped', async () => {
    await grpc.unary(client.RANGE, { ...range(), revision: 2 ** 62, maxModRevision: -(2 ** 62) });
    expect(fake.ranges[0]!.request).toMatchObject({
      revision: Number.MAX_SAFE_INTEGER,
      maxModRevision: Number.MIN_SAFE_INTEGER,
    });
  });
});

describe('deadlines and cancellation', () => {
  test('the core gets the client’s deadline, capped at the server’s limit, and the timeout error shows which one expired', async () => {
    fake.onWrite = () => Promise.reject(new CoreError('timed-out', 'too late'));
    const slow = { timeoutMs: 60_000 };
    expect(await failure(grpc.unary(client.PUT, put(), slow))).toEqual([14, 'etcdserver: request timed out']);
    expect(await failure(grpc.unary(client.PUT, put(), { timeoutMs: 1234 }))).toEqual([4, 'context deadline exceeded']);
    expect(fake.writes.map(({ options }) => options?.timeoutMs)).toEqual([7000, 1234]);
  });

  test('a cancelled call ends, and its late response is discarded', async () => {
    let answer: (value: unknown) => void = () => {};
    fake.onWrite = () =>
      new Promise((resolve) => {
        answer = resolve;
      });
    expect(await failure(grpc.unary(client.PUT, put(), { timeoutMs: 20 }))).toEqual([4, 'context deadline exceeded']);
    answer({ kind: 'put', revision: 2 });
    fake.onWrite = async () => ({ kind: 'put', revision: 3 });
    expect((await grpc.unary(client.PUT, put())).header!.revision).toBe(3);
  });

  test('the deadline applies while the request is still being received', async () => {
    const ended = new Promise((resolve) =>
      grpc.stream(client.PUT, { message() {}, ended: resolve }, { metadata: ['grpc-timeout', '20m'] }),
    );
    expect(await ended).toMatchObject({ code: GrpcCode.deadlineExceeded, message: 'context deadline exceeded' });
  });

  test('a malformed deadline is rejected instead of ignored', async () => {
    const metadata = ['grpc-timeout', '20x'];
    expect(await failure(grpc.unary(client.PUT, put(), { metadata }))).toEqual([13, 'malformed grpc-timeout: "20x"']);
    expect(fake.writes).toEqual([]);
  });

  test('a stream ends at its deadline', async () => {
    const ended = new Promise((resolve) =>
      grpc.stream(client.WATCH, { message() {}, ended: resolve }, { metadata: ['grpc-timeout', '20m'] }),
    );
    expect(await ended).toMatchObject({ code: GrpcCode.deadlineExceeded });
  });
});

test('connections keep working after a test installs and removes fake timers', async () => {
  for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
  vi.useFakeTimers();
  const during = grpc.unary(client.PUT, put());
  vi.useRealTimers();
  expect((await during).header!.revision).toBe(2);
  expect((await grpc.unary(client.PUT, put())).header!.revision).toBe(2);
});

describe('hasleader', () => {
  const metadata = ['hasleader', 'true'];

  test('without a leader, only calls that require one fail immediately', async () => {
    fake.leader = undefined;
    expect(await failure(grpc.unary(client.PUT, put(), { metadata }))).toEqual([14, 'etcdserver: no leader']);
    await grpc.unary(client.PUT, put());
  });

  test('after the tolerated time without a leader, only streams that require one end', async () => {
    const open = (options?: client.ClientCallOptions) =>
      new Promise<unknown>((resolve) => grpc.stream(client.WATCH, { message() {}, ended: resolve }, options));
    const [requiring, other] = [open({ metadata }), open()];
    await grpc.unary(client.PUT, put());
    fake.leader = undefined;
    expect(await requiring).toMatchObject({ code: GrpcCode.unavailable, message: 'etcdserver: no leader' });
    expect(await Promise.race([other, grpc.unary(client.PUT, put()).then(() => 'open')])).toBe('open');
  });
});

describe("Node's own HTTP/2 client", () => {
  interface Answer {
    headers: http2.IncomingHttpHeaders;
    trailers: http2.IncomingHttpHeaders;
    body: Buffer;
  }
  function call(headers: http2.OutgoingHttpHeaders, body: Buffer, settings: http2.Settings = {}): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const session = http2.connect(`http://127.0.0.1:${gateway.address.port}`, { settings });
      session.on('error', reject);
      const stream = session.request({
        ':method': 'POST',
        ':path': '/etcdserverpb.KV/Range',
        'content-type': 'application/grpc',
        te: 'trailers',
        ...headers,
      });
      const answer: Answer = { headers: {}, trailers: {}, body: Buffer.alloc(0) };
      stream.on('response', (got) => {
        answer.headers = got;
      });
      stream.on('trailers', (got) => {
        answer.trailers = got;
      });
      stream.on('data', (chunk: Buffer) => {
        answer.body = Buffer.concat([answer.body, chunk]);
      });
      stream.on('error', reject);
      stream.on('close', () => {
        session.close();
        resolve(answer);
      });
      stream.end(body);
    });
  }
  const request = Buffer.from('00000000030a0161', 'hex');

  test('receives headers, message and trailers', async () => {
    const { headers, trailers, body } = await call({}, request);
    expect([headers[':status'], headers['content-type']]).toEqual([200, 'application/grpc']);
    expect(trailers['grpc-status']).toBe('0');
    expect(client.RANGE.response.decode(body.subarray(5)).header!.revision).toBe(2);
  });

  test('receives a large response through a tiny window', async () => {
    const value = Buffer.alloc(300_000, 'y');
    fake.onRange = async () => {
      const kv = { key: Buffer.from('a'), value, createRevision: 2, modRevision: 2, version: 1, lease: 0 };
      return { kind: 'range', revision: 2, kvs: [kv], more: false, count: 1 };
    };
    const { trailers, body } = await call({}, request, { initialWindowSize: 1000, headerTableSize: 0 });
    expect(trailers['grpc-status']).toBe('0');
    expect(Buffer.compare(client.RANGE.response.decode(body.subarray(5)).kvs[0]!.value, value)).toBe(0);
  });

  test('receives a large range as one message, although it is encoded in parts', async () => {
    const kvs = Array.from({ length: 5000 }, (_, i) => {
      const key = Buffer.from(`key/${i}`);
      return { key, value: Buffer.from(String(i)), createRevision: 2, modRevision: 2, version: 1, lease: 0 };
    });
    fake.onRange = async () => ({ kind: 'range', revision: 2, kvs, more: true, count: 6000 });
    const { trailers, body } = await call({}, request);
    expect(trailers['grpc-status']).toBe('0');
    expect(body.readUInt32BE(1)).toBe(body.length - 5);
    const { header, kvs: got, more, count } = client.RANGE.response.decode(body.subarray(5));
    expect([header!.revision, more, count, got.length]).toEqual([2, true, 6000, 5000]);
    expect(got.every(({ value }, i) => Buffer.from(value).toString() === String(i))).toBe(true);
  });

  test('receives errors as trailers-only responses', async () => {
    const { headers, body } = await call({ ':path': '/x/y' }, request);
    expect([headers[':status'], headers['grpc-status'], headers['grpc-message']]).toEqual([
      200,
      '12',
      'unknown service x',
    ]);
    expect(body.length).toBe(0);
  });

  test('is told which encodings are supported', async () => {
    const { headers } = await call({ 'grpc-encoding': 'gzip' }, request);
    expect([headers['grpc-status'], headers['grpc-accept-encoding']]).toEqual(['12', 'identity']);
    expect(headers['grpc-message']).toMatch(/grpc-encoding "gzip"/);
    const compressed = await call({}, Buffer.from('0100000003010203', 'hex'));
    expect([compressed.headers['grpc-status'], compressed.headers['grpc-message']]).toEqual([
      '13',
      'grpc: compressed flag set with identity or empty encoding',
    ]);
    const unknown = await call({}, Buffer.from('0200000003010203', 'hex'));
    expect([unknown.headers['grpc-status'], unknown.headers['grpc-message']]).toEqual([
      '13',
      'grpc: received unexpected payload format 2',
    ]);
  });

  test('gets an HTTP error for a request that is not gRPC', async () => {
    for (const contentType of ['application/json', 'application/grpc-web', 'application/grpcx']) {
      const { headers } = await call({ 'content-type': contentType }, request);
      expect([headers[':status'], headers['grpc-status']]).toEqual([415, '2']);
    }
    for (const contentType of ['application/grpc+proto', 'application/grpc;charset=utf-8']) {
      expect((await call({ 'content-type': contentType }, request)).trailers['grpc-status']).toBe('0');
    }
  });

  test('gets an error for a missing or truncated message', async () => {
    for (const body of [Buffer.alloc(0), request.subarray(0, 6)]) {
      const { headers } = await call({}, body);
      expect(headers['grpc-status']).toBe(String(GrpcCode.internal));
    }
  });
});

test('close waits for a unary call in flight and ends streams', async () => {
  let answer: (value: unknown) => void = () => {};
  fake.onWrite = () =>
    new Promise((resolve) => {
      answer = resolve;
    });
  const call = grpc.unary(client.PUT, put());
  const streamEnded = new Promise((resolve) => grpc.stream(client.WATCH, { message() {}, ended: resolve }));
  while (fake.writes.length === 0) await new Promise((resolve) => setImmediate(resolve));
  const closed = gateway.close();
  answer({ kind: 'put', revision: 9 });
  expect((await call).header!.revision).toBe(9);
  expect(await streamEnded).toMatchObject({ code: GrpcCode.unavailable });
  await closed;
  await expect(GrpcClient.connect(gateway.address)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});
