import { CoreError, leaseIdOf, type MemberStatus } from '@quorate/cluster/core';
import * as client from '@quorate-private/bench/etcd-client';
import { GrpcClient } from '@quorate-private/bench/etcd-client';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ServerStream, StreamMethod } from '../grpc/method.ts';
import { ETCD_VERSION, type EtcdGateway, startEtcdGateway } from '../index.ts';
import type { LeaseId } from '../messages/lease.ts';
import { DowngradeAction } from '../messages/maintenance.ts';
import { FakeCore } from '../testing/fake-core.fixture.ts';
import { Headers } from './call-support.ts';
import { leaseService } from './lease.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
let fake: FakeCore;
let gateway: EtcdGateway;
let grpc: GrpcClient;
const calls: unknown[] = [];
const MEMBERS: MemberStatus[] = [
  { id: 7, name: 'one', peerAddress: '127.0.0.1:7410', clientUrls: ['http://127.0.0.1:7412'], isLearner: false },
  { id: 8, name: 'two', peerAddress: '127.0.0.1:7420', clientUrls: [], isLearner: true },
];

beforeEach(async () => {
  calls.length = 0;
  fake = new FakeCore();
  const record =
    (name: string, answer?: unknown) =>
    async (...args: unknown[]) => {
      calls.push([name, ...args]);
      return answer;
    };
  Object.assign(fake.core, {
    members: MEMBERS,
    addMember: record('add', { ...MEMBERS[1], id: 9 }),
    removeMember: record('remove'),
    promoteMember: record('promote'),
    updateMember: record('update'),
    moveLeader: record('move'),
    leases: record('leases', [3, 5]),
    leaseStatus: record('status', { id: 3, grantedSeconds: 60, remainingSeconds: 41.7, keys: [Buffer.from('k')] }),
    grantLease: record('grant', { kind: 'lease-grant', revision: 4, id: 11, ttlSeconds: 5 }),
    hash: record('hash', { hash: 123, revision: 6, compactRevision: -1 }),
  });
  gateway = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log });
  grpc = await GrpcClient.connect(gateway.address);
});
afterEach(async () => {
  grpc.close();
  await gateway.close();
});

const failure = (promise: Promise<unknown>) => promise.catch((error) => [error.code, error.message]);

describe('Cluster', () => {
  test('lists members with their native addresses as peer URLs, and no revision', async () => {
    const { header, members } = await grpc.unary(client.MEMBER_LIST, { linearizable: false });
    expect(header!.revision).toBe(0);
    expect(members).toEqual([
      {
        id: 7,
        name: 'one',
        peerUrls: ['http://127.0.0.1:7410'],
        clientUrls: ['http://127.0.0.1:7412'],
        isLearner: false,
      },
      { id: 8, name: 'two', peerUrls: ['http://127.0.0.1:7420'], clientUrls: [], isLearner: true },
    ]);
  });

  test('lists https peer URLs if the nodes use TLS', async () => {
    const secure = await startEtcdGateway(fake.core, { host: '127.0.0.1', port: 0, log, hasSecurePeers: true });
    const other = await GrpcClient.connect(secure.address);
    const { members } = await other.unary(client.MEMBER_LIST, { linearizable: false });
    expect(members.map(({ peerUrls }) => peerUrls)).toEqual([['https://127.0.0.1:7410'], ['https://127.0.0.1:7420']]);
    other.close();
    await secure.close();
  });

  test('waits for a majority before a linearizable list', async () => {
    const asked: unknown[] = [];
    const barrier = async (...args: unknown[]) => void asked.push(args);
    Object.assign(fake.core, { barrier });
    await grpc.unary(client.MEMBER_LIST, { linearizable: false });
    expect(asked).toEqual([]);
    await grpc.unary(client.MEMBER_LIST, { linearizable: true });
    expect(asked).toEqual([['list the members', {}]]);
    Object.assign(fake.core, { barrier: () => Promise.reject(new CoreError('timed-out', 'no majority')) });
    expect(await failure(grpc.unary(client.MEMBER_LIST, { linearizable: true }))).toEqual([14, expect.anything()]);
  });

  test('adds, updates, promotes and removes', async () => {
    const added = await grpc.unary(client.MEMBER_ADD, { peerUrls: ['http://127.0.0.1:7430'], isLearner: true });
    const updated = await grpc.unary(client.MEMBER_UPDATE, { id: 7, peerUrls: ['https://[::1]:7411'] });
    const promoted = await grpc.unary(client.MEMBER_PROMOTE, { id: 8 });
    const removed = await grpc.unary(client.MEMBER_REMOVE, { id: 8 });
    expect(calls).toEqual([
      ['add', { name: 'learner at 127.0.0.1:7430', peerAddress: '127.0.0.1:7430', clientUrls: [] }, { learner: true }],
      ['update', { id: 7, name: 'one', clientUrls: ['http://127.0.0.1:7412'], peerAddress: '[::1]:7411' }, {}],
      ['promote', 8, {}],
      ['remove', 8, {}],
    ]);
    // Each response includes its own change, although this member has not applied any of them.
    const ids = (answer: { readonly members: readonly { readonly id: number }[] }) =>
      answer.members.map(({ id }) => id);
    expect([added.member!.id, ids(added), ids(removed)]).toEqual([9, [7, 8, 9], [7]]);
    expect([updated.members[0]!.peerUrls, promoted.members[1]!.isLearner]).toEqual([['http://[::1]:7411'], false]);
  });

  test('rejects invalid URLs, and unknown members with ids of any size', async () => {
    for (const urls of [
      [],
      ['nonsense'],
      ['http://h'],
      ['ftp://h:1'],
      ['http://h:1/x'],
      ['http://h:1', 'http://h:2'],
    ]) {
      const added = grpc.unary(client.MEMBER_ADD, { peerUrls: urls, isLearner: false });
      expect(await failure(added)).toEqual([3, 'etcdserver: given member URLs are invalid']);
    }
    for (const id of [99, 2 ** 63]) {
      expect(await failure(grpc.unary(client.MEMBER_REMOVE, { id }))).toEqual([5, 'etcdserver: member not found']);
    }
    expect(calls).toEqual([]);
  });
});

describe('Maintenance', () => {
  test('reports the status', async () => {
    expect(await grpc.unary(client.STATUS, {})).toMatchObject({
      ...{ leader: 7, raftIndex: 10, raftTerm: 2, raftAppliedIndex: 9, errors: [], isLearner: false },
    });
    fake.leader = undefined;
    expect(await grpc.unary(client.STATUS, {})).toMatchObject({ leader: 0, errors: ['etcdserver: no leader'] });
  });

  test('hashes a revision', async () => {
    const answer = await grpc.unary(client.HASH_KV, { revision: 6 });
    expect([answer.hash, answer.compactRevision, answer.header!.revision]).toEqual([123, -1, 6]);
    expect(calls).toEqual([['hash', 6]]);
  });

  test('reports the hashed revision, even if the request named none', async () => {
    const hashed = async (revision: number) => (await grpc.unary(client.HASH_KV, { revision })).hashRevision;
    expect([await hashed(4), await hashed(0)]).toEqual([4, 6]);
  });

  test('includes the status fields added in etcd 3.6', async () => {
    expect(await grpc.unary(client.STATUS, {})).toMatchObject({
      version: ETCD_VERSION,
      storageVersion: '3.5.0',
      dbSize: 1,
      dbSizeQuota: 0,
      downgradeInfo: { enabled: false, targetVersion: '' },
    });
  });

  test('allows a downgrade by one version, which needs no preparation', async () => {
    const ask = (action: keyof typeof DowngradeAction, version: string) =>
      failure(grpc.unary(client.DOWNGRADE, { action: DowngradeAction[action], version }));
    expect(await ask('validate', '3.4')).toMatchObject({ version: '3.5.0' });
    expect(await ask('validate', '3.4.0')).toMatchObject({ version: '3.5.0' });
    expect(await ask('cancel', '')).toMatchObject({ version: '3.5.0' });
    expect(await ask('validate', '3.3')).toEqual([3, 'etcdserver: invalid downgrade target version']);
    expect(await ask('enable', 'old')).toEqual([3, 'etcdserver: wrong downgrade target version format']);
    expect(await ask('enable', '3.4')).toEqual([9, expect.stringContaining('QUORATE_ETCD_VERSION=3.4')]);
  });

  test('only the leader can transfer leadership', async () => {
    await grpc.unary(client.MOVE_LEADER, { targetId: 8 });
    expect(calls).toEqual([['move', 8, {}]]);
    fake.leader = 8;
    expect(await failure(grpc.unary(client.MOVE_LEADER, { targetId: 7 }))).toEqual([9, 'etcdserver: not leader']);
  });

  test('rejects out-of-range member ids and alarm types with the matching error', async () => {
    for (const targetId of [2 ** 53, 2 ** 63])
      expect(await failure(grpc.unary(client.MOVE_LEADER, { targetId }))).toEqual([
        9,
        'etcdserver: bad leader transferee',
      ]);
    const alarm = (request: object) =>
      failure(grpc.unary(client.ALARM, { action: 1, memberId: 7, alarm: 1, ...request }));
    expect(await alarm({ memberId: 2 ** 63 })).toEqual([3, expect.stringContaining('cannot be in this cluster')]);
    expect(await alarm({ alarm: 7 })).toEqual([3, 'etcdserver: alarm 7 is not known']);
    expect([calls, fake.writes]).toEqual([[], []]);
    await grpc.unary(client.LEASE_GRANT, { id: 0, ttl: -(2 ** 63) });
    expect(calls).toEqual([['grant', { id: 0, ttlSeconds: Number.MIN_SAFE_INTEGER }, {}]]);
  });

  test('lists alarms by type, and ignores activating or deactivating the type NONE', async () => {
    expect(await grpc.unary(client.ALARM, { action: 0, memberId: 0, alarm: 1 })).toMatchObject({ alarms: [] });
    expect(await grpc.unary(client.ALARM, { action: 1, memberId: 7, alarm: 0 })).toMatchObject({ alarms: [] });
    fake.onWrite = async () => ({ kind: 'alarm', revision: 2, alarms: [{ alarm: 'corrupt', memberId: 7 }] });
    const raised = await grpc.unary(client.ALARM, { action: 1, memberId: 7, alarm: 2 });
    expect(raised.alarms).toEqual([{ memberId: 7, alarm: 2 }]);
    const unknown = grpc.unary(client.ALARM, { action: 3, memberId: 7, alarm: 2 });
    expect(await failure(unknown)).toEqual([3, 'etcdserver: alarm action 3 is not known']);
    expect(fake.writes.map(({ request }) => request)).toEqual([
      { kind: 'alarm', action: 'activate', alarm: 'corrupt', memberId: 7 },
    ]);
  });
});

describe('Lease', () => {
  test('grants and lists leases, and reports the remaining TTL in whole seconds', async () => {
    expect(await grpc.unary(client.LEASE_GRANT, { id: 0, ttl: 5 })).toMatchObject({ id: 11, ttl: 5, error: '' });
    expect((await grpc.unary(client.LEASE_LEASES, {})).leases).toEqual([{ id: 3 }, { id: 5 }]);
    const status = await grpc.unary(client.LEASE_TIME_TO_LIVE, { id: 3, keys: true });
    expect(status).toMatchObject({ id: 3, ttl: 41, grantedTtl: 60, keys: [Buffer.from('k')] });
    expect(calls.slice(-1)).toEqual([['status', 3, { keys: true }]]);
  });

  test('accepts 63-bit ids chosen by clients', async () => {
    const id = leaseIdOf(2n ** 63n - 1n);
    await grpc.unary(client.LEASE_GRANT, { id, ttl: 5 });
    await grpc.unary(client.LEASE_TIME_TO_LIVE, { id, keys: false });
    expect(calls).toEqual([
      ['grant', { id, ttlSeconds: 5 }, {}],
      ['status', id, { keys: false }],
    ]);
    await grpc.unary(client.PUT, { ...client.PUT.request.create(), key: Buffer.from('a'), lease: id });
    expect(fake.writes[0]!.request).toMatchObject({ kind: 'put', lease: id });
    expect(await failure(grpc.unary(client.LEASE_GRANT, { id: -1, ttl: 5 }))).toEqual([
      3,
      expect.stringMatching(/id -1/),
    ]);
  });

  const keepAlive = (ids: readonly number[]) =>
    new Promise<{ received: unknown[]; error: unknown }>((resolve) => {
      const received: unknown[] = [];
      const stream = grpc.stream(client.LEASE_KEEP_ALIVE, {
        message: ({ id, ttl }) => received.push([id, ttl]),
        ended: (error) => resolve({ received, error }),
      });
      for (const id of ids) stream.send({ id });
      stream.end();
    });

  test('responds to keep-alives as they complete, with TTL 0 for an expired lease, and ends after the last', async () => {
    let renewThird = (): void => {};
    fake.onKeepAlive = async (id) => {
      if (id === 4) queueMicrotask(() => setImmediate(() => renewThird()));
      else
        await new Promise<void>((resolve) => {
          renewThird = resolve;
        });
      return { ttlSeconds: id === 4 ? 0 : 60, revision: 2 };
    };
    expect(await keepAlive([3, 4, -1])).toEqual({
      received: [
        [-1, 0],
        [4, 0],
        [3, 60],
      ],
      error: undefined,
    });
  });

  test('handles thousands of keep-alives on one stream, with at most 1,000 in flight', async () => {
    let pending = 0;
    let most = 0;
    fake.onKeepAlive = async () => {
      pending += 1;
      most = Math.max(most, pending);
      await new Promise((resolve) => setImmediate(resolve));
      pending -= 1;
      return { ttlSeconds: 1, revision: 2 };
    };
    const ids = Array.from({ length: 5000 }, (_, i) => i + 1);
    expect((await keepAlive(ids)).received).toEqual(ids.map((id) => [id, 1]));
    expect(most).toBe(1000);
  });

  test('stops renewing for a client that does not read its responses', () => {
    const renewed: number[] = [];
    fake.onKeepAlive = async (id) => {
      renewed.push(id);
      return { ttlSeconds: 1, revision: 2 };
    };
    const [, method] = leaseService(fake.core, new Headers(fake.core)).find(([path]) => path.endsWith('KeepAlive'))!;
    const stream = { congested: true, hold() {}, release() {}, send() {}, end() {} };
    const listener = (method as StreamMethod<LeaseId, unknown>).open(stream as unknown as ServerStream<unknown>);
    listener.message({ id: 3 });
    expect(renewed).toEqual([]);
    stream.congested = false;
    listener.drained();
    expect(renewed).toEqual([3]);
  });

  test('ends the stream with etcd’s message on an error', async () => {
    fake.onKeepAlive = () => Promise.reject(new CoreError('no-leader', '…'));
    expect((await keepAlive([1])).error).toMatchObject({ code: 14, message: 'etcdserver: no leader' });
  });
});

describe('grpc.health.v1', () => {
  test('Check reports the serving status', async () => {
    expect(await grpc.unary(client.HEALTH_CHECK, { service: '' })).toEqual({ status: 1 });
    fake.leader = undefined;
    expect(await grpc.unary(client.HEALTH_CHECK, { service: 'etcdserverpb.KV' })).toEqual({ status: 2 });
    expect(await failure(grpc.unary(client.HEALTH_CHECK, { service: 'x' }))).toEqual([5, 'unknown service']);
  });

  test('Watch sends the status immediately and on each change', async () => {
    const received: number[] = [];
    let wake = (): void => {};
    const hear = ({ status }: { status: number }): void => {
      received.push(status);
      wake();
    };
    grpc.stream(client.HEALTH_WATCH, { message: hear, ended() {} }).send({ service: '' });
    const until = async (count: number) => {
      while (received.length < count) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    };
    await until(1);
    fake.leader = undefined;
    await until(2);
    expect(received).toEqual([1, 2]);
  });
});
