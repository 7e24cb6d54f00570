import { type EtcdGateway, startEtcdGateway } from '@quorate/gateways/etcd';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  CAMPAIGN,
  DELETE_RANGE,
  GrpcClient,
  LEADER,
  LEASE_GRANT,
  LEASE_REVOKE,
  LOCK,
  OBSERVE,
  PROCLAIM,
  PUT,
  RANGE,
  RESIGN,
  UNLOCK,
} from '../../../bench/etcd-client/index.ts';
import { program } from '../../servers/own-server.fixture.ts';
import { MemoryCore } from '../memory-core.fixture.ts';
import { EtcdProcess } from './etcd-process.fixture.ts';

const etcdPath = program('etcd');
if (etcdPath === undefined) console.warn('skipped in part: etcd is not installed, so there is nothing to compare with');

const log = { debug() {}, info() {}, warn() {}, error() {} };
const bytes = (text: string): Buffer => Buffer.from(text);
const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();

let memory: MemoryCore;
let gateway: EtcdGateway;
let grpc: GrpcClient;
beforeEach(async () => {
  memory = new MemoryCore();
  gateway = await startEtcdGateway(memory.core, { host: '127.0.0.1', port: 0, log });
  grpc = await GrpcClient.connect(gateway.address);
  for (const id of [7, 8, 9]) await grpc.unary(LEASE_GRANT, { id, ttl: 600 });
});
afterEach(async () => {
  grpc.close();
  await gateway.close();
  memory[Symbol.dispose]();
});

const lock = (name: string, lease: number, timeoutMs = 20_000) =>
  grpc.unary(LOCK, { name: bytes(name), lease }, { timeoutMs });
const campaign = (name: string, lease: number, value: string) =>
  grpc.unary(CAMPAIGN, { name: bytes(name), lease, value: bytes(value) }, { timeoutMs: 20_000 });
const exists = async (key: string): Promise<boolean> =>
  (await grpc.unary(RANGE, { ...RANGE.request.create(), key: bytes(key) })).count === 1;
const there = (key: string) => vi.waitFor(async () => expect(await exists(key)).toBe(true));
const gone = (key: string) => vi.waitFor(async () => expect(await exists(key)).toBe(false));
const failure = (promise: Promise<unknown>) => promise.catch((error) => [error.code, error.message]);

describe('a lock', () => {
  test('is granted to waiting leases in request order', async () => {
    const order: number[] = [];
    expect(text((await lock('job', 7)).key)).toBe('job/7');
    const second = lock('job', 8).then(() => order.push(8));
    await there('job/8');
    const third = lock('job', 9).then(() => order.push(9));
    await there('job/9');
    expect(order).toEqual([]);
    await grpc.unary(UNLOCK, { key: bytes('job/7') });
    await second;
    expect(order).toEqual([8]);
    await grpc.unary(LEASE_REVOKE, { id: 8 });
    await third;
  });

  test('drops a waiter that cancels its call', async () => {
    await lock('job', 7);
    expect(await failure(lock('job', 8, 100))).toEqual([4, 'context deadline exceeded']);
    await gone('job/8');
    const impatient = await GrpcClient.connect(gateway.address);
    const dropped = failure(impatient.unary(LOCK, { name: bytes('job'), lease: 8 }));
    await there('job/8');
    impatient.close();
    await dropped;
    await gone('job/8');
  });

  test('keeps the queue position of a lease that asks again, even if its first call is cancelled', async () => {
    await lock('job', 7);
    const first = grpc.stream(LOCK, { message() {}, ended() {} }, {});
    first.send({ name: bytes('job'), lease: 8 });
    first.end();
    await there('job/8');
    const again = lock('job', 8);
    await vi.waitFor(async () => {
      const { kvs } = await grpc.unary(RANGE, { ...RANGE.request.create(), key: bytes('job/8') });
      expect(kvs[0]!.version).toBe(2);
    });
    const behind = lock('job', 9);
    await there('job/9');
    first.cancel();
    expect(await exists('job/8')).toBe(true);
    await grpc.unary(UNLOCK, { key: bytes('job/7') });
    expect(text((await Promise.race([again, behind])).key)).toBe('job/8');
    await grpc.unary(UNLOCK, { key: bytes('job/8') });
    await behind;
  });

  test('fails its waiters with a retryable error when the member stops, and removes their queue entries', async () => {
    await lock('job', 7);
    const waiting = failure(lock('job', 8));
    await there('job/8');
    await gateway.close();
    expect(await waiting).toEqual([14, 'etcdserver: server stopped']);
    expect((await memory.core.range({ kind: 'range', key: bytes('job/8') })).count).toBe(0);
  });

  test('is independent of longer names and unrelated keys', async () => {
    await lock('shop/nightly', 7);
    await grpc.unary(PUT, { ...PUT.request.create(), key: bytes('shop/last'), value: bytes('x') });
    expect(text((await lock('shop', 8)).key)).toBe('shop/8');
  });

  test('requeues a waiter at the end if its entry is deleted', async () => {
    await lock('job', 7);
    const waiting = lock('job', 8);
    await there('job/8');
    await grpc.unary(DELETE_RANGE, { ...DELETE_RANGE.request.create(), key: bytes('job/8') });
    await there('job/8');
    await grpc.unary(UNLOCK, { key: bytes('job/7') });
    expect(text((await waiting).key)).toBe('job/8');
  });

  test('grants a lease if none is given, and rejects an expired one', async () => {
    expect(text((await lock('job', 0)).key)).toMatch(/^job\/[0-9a-f]+$/);
    expect(await failure(lock('job', 77))).toEqual([2, 'etcdserver: requested lease not found']);
  });
});

test('an election notifies observers of each leader and proclamation', async () => {
  const received: string[] = [];
  const observing = grpc.stream(OBSERVE, { message: ({ kv }) => received.push(text(kv!.value)), ended() {} }, {});
  observing.send({ name: bytes('office') });
  const expectObserved = (...values: string[]) => vi.waitFor(() => expect(received).toEqual(values));
  const { leader } = await campaign('office', 7, 'a');
  await expectObserved('a');
  const next = campaign('office', 8, 'b');
  await there('office/8');
  await grpc.unary(PROCLAIM, { leader, value: bytes('A') });
  await expectObserved('a', 'A');
  expect(text((await grpc.unary(LEADER, { name: bytes('office') })).kv!.value)).toBe('A');
  await grpc.unary(RESIGN, { leader });
  await next;
  await expectObserved('a', 'A', 'b');
  expect(await failure(grpc.unary(PROCLAIM, { leader, value: bytes('late') }))).toEqual([2, 'election: not leader']);
  const never = { leader: { ...leader!, key: bytes('office/none'), rev: 0 }, value: bytes('x') };
  expect(await failure(grpc.unary(PROCLAIM, never))).toEqual([2, 'election: not leader']);
  observing.cancel();
});

describe.skipIf(etcdPath === undefined)('against a real etcd', () => {
  test('locks and elections give the same JSON responses', async () => {
    const etcd = await EtcdProcess.start(etcdPath!);
    const ask = async (port: number, path: string, body: object): Promise<unknown> => {
      const response = await fetch(`http://127.0.0.1:${port}/v3/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
      });
      const answer = JSON.parse((await response.text()).trim(), (name, value) =>
        name === 'header' ? undefined : value,
      );
      return [path, response.status, answer];
    };
    const [job, office, value] = ['job', 'office', '1'].map((word) => btoa(word));
    const held = { name: office, key: btoa('office/7'), lease: '7' };
    try {
      await ask(etcd.port, 'lease/grant', { ID: '7', TTL: '600' });
      for (const [path, body] of [
        ['lock/lock', { name: job, lease: '7' }],
        ['lock/lock', { name: job, lease: '77' }],
        ['lock/unlock', { key: btoa('job/7') }],
        ['lock/unlock', {}],
        ['election/leader', { name: office }],
        ['election/campaign', { name: office, lease: '7', value }],
        ['election/leader', { name: office }],
        ['election/proclaim', {}],
        ['election/proclaim', { leader: { ...held, rev: '1' }, value }],
        ['election/resign', {}],
        ['election/resign', { leader: { ...held, rev: '1' } }],
        ['election/campaign', { name: office, lease: '77' }],
      ] as const)
        expect(await ask(gateway.address.port, path, body)).toEqual(await ask(etcd.port, path, body));
    } finally {
      await etcd.stop();
    }
  });
});
