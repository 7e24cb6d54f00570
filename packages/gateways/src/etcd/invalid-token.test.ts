import { type Core, CoreError, type CoreUsers, type Principal } from '@quorate/cluster/core';
import * as client from '@quorate-private/bench/etcd-client';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type EtcdGateway, startEtcdGateway } from './index.ts';
import { FakeCore } from './testing/fake-core.fixture.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const key = Buffer.from('a');
const withToken = { metadata: ['token', 'of long ago'] };
const invalid = new CoreError('invalid-token', 'it has ended');
let gateway: EtcdGateway;
let grpc: client.GrpcClient;

/** Returns a core with authentication enabled that rejects every token. */
function guarded(state: Partial<CoreUsers> = { enabled: true }): Core {
  const { core } = new FakeCore();
  const refuse = async (): Promise<never> => {
    throw invalid;
  };
  const freeze = (): never => {
    throw invalid;
  };
  const users = {
    objectionToReading: () => invalid,
    objectionToAdministration: () => invalid,
    ...state,
    callerOf() {
      throw invalid;
    },
    as: (who: Principal) =>
      who === undefined ? core : Object.assign(Object.create(core), { users, range: refuse, hash: refuse, freeze }),
  } as unknown as CoreUsers;
  return Object.assign(Object.create(core), { users });
}

beforeEach(async () => {
  gateway = await startEtcdGateway(guarded(), { host: '127.0.0.1', port: 0, log });
  grpc = await client.GrpcClient.connect(gateway.address);
});
afterEach(async () => {
  grpc.close();
  await gateway.close();
});

test('a member that is still catching up checks the caller’s token', async () => {
  const core = guarded({ enabled: false, isBehind: true });
  const lagging = await startEtcdGateway(core, { host: '127.0.0.1', port: 0, log });
  const caller = await client.GrpcClient.connect(lagging.address);
  const range = caller.unary(client.RANGE, { ...client.RANGE.request.create(), key }, withToken);
  await expect(range).rejects.toMatchObject({ message: 'etcdserver: invalid auth token' });
  caller.close();
  await lagging.close();
});

test('a watch fails with a retryable status while the member cannot check permissions', async () => {
  const pending = new CoreError('unavailable', 'not caught up', { retryable: true });
  const core = guarded({ enabled: false, isBehind: true, objectionToReading: () => pending });
  const lagging = await startEtcdGateway(core, { host: '127.0.0.1', port: 0, log });
  const caller = await client.GrpcClient.connect(lagging.address);
  const end = await new Promise((ended, message) => {
    const stream = caller.stream(client.WATCH, { message, ended }, withToken);
    stream.send({ ...client.WATCH.request.create(), createRequest: { ...CREATION, key, rangeEnd: Buffer.alloc(0) } });
  });
  expect(end).toMatchObject({ code: 14 });
  caller.close();
  await lagging.close();
});

describe('a caller with an invalid token', () => {
  test('is rejected where etcd rejects it', async () => {
    const range = grpc.unary(client.RANGE, { ...client.RANGE.request.create(), key }, withToken);
    await expect(range).rejects.toMatchObject({ code: 16, message: 'etcdserver: invalid auth token' });
  });

  test('can read the status and the member list', async () => {
    expect((await grpc.unary(client.STATUS, {}, withToken)).leader).toBe(7);
    expect((await grpc.unary(client.MEMBER_LIST, { linearizable: false }, withToken)).header).toBeDefined();
  });

  test('gets etcd’s Maintenance error from the Maintenance service', async () => {
    const hash = grpc.unary(client.HASH_KV, { revision: 0 }, withToken);
    await expect(hash).rejects.toMatchObject({ code: 2, message: 'auth: invalid auth token' });
  });

  test('is denied a snapshot with the same error', async () => {
    const end = await new Promise((ended) => {
      const stream = grpc.stream(client.SNAPSHOT, { message() {}, ended }, withToken);
      stream.send({});
      stream.end();
    });
    expect(end).toMatchObject({ code: 2, message: 'auth: invalid auth token' });
  });

  test('gets the code unknown from the Election service', async () => {
    const leader = grpc.unary(client.LEADER, { name: key }, withToken);
    await expect(leader).rejects.toMatchObject({ code: 2, message: 'etcdserver: invalid auth token' });
  });

  test('cannot learn from MemberRemove whether a member exists', async () => {
    const removal = grpc.unary(client.MEMBER_REMOVE, { id: 1 }, withToken);
    await expect(removal).rejects.toMatchObject({ code: 16, message: 'etcdserver: invalid auth token' });
  });

  test('has its watch canceled immediately with the token error, before any other validation', async () => {
    const answer = await new Promise((message, ended) => {
      const stream = grpc.stream(client.WATCH, { message, ended }, withToken);
      const range = {
        ...client.WATCH.request.create(),
        createRequest: { ...CREATION, key, rangeEnd: Buffer.from('A') },
      };
      stream.send(range);
    });
    const cancelReason = 'rpc error: code = Unauthenticated desc = it has ended';
    expect(answer).toMatchObject({ watchId: -1, created: true, canceled: true, cancelReason });
  });
});

const CREATION = {
  ...{ startRevision: 0, progressNotify: false, filters: [], prevKv: false, watchId: 0, fragment: false },
};
