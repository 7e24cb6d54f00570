import { type Core, CoreError, type CoreUsers, type Principal } from '@quorate/cluster/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import * as client from './client/index.ts';
import { type EtcdGateway, startEtcdGateway } from './index.ts';
import { FakeCore } from './testing/fake-core.fixture.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const key = Buffer.from('a');
const withToken = { metadata: ['token', 'of long ago'] };
const invalid = new CoreError('invalid-token', 'it has ended');
let gateway: EtcdGateway;
let grpc: client.GrpcClient;

/** Names count, and no token is good. */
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

test('a member that has not yet come to its users again looks at who calls all the same', async () => {
  const core = guarded({ enabled: false, isBehind: true });
  const behind = await startEtcdGateway(core, { host: '127.0.0.1', port: 0, log });
  const caller = await client.GrpcClient.connect(behind.address);
  const range = caller.unary(client.RANGE, { ...client.RANGE.request.create(), key }, withToken);
  await expect(range).rejects.toMatchObject({ message: 'etcdserver: invalid auth token' });
  caller.close();
  await behind.close();
});

test('a watch fails with a retryable status while the member cannot check permissions', async () => {
  const pending = new CoreError('unavailable', 'not caught up', { retryable: true });
  const core = guarded({ enabled: false, isBehind: true, objectionToReading: () => pending });
  const behind = await startEtcdGateway(core, { host: '127.0.0.1', port: 0, log });
  const caller = await client.GrpcClient.connect(behind.address);
  const end = await new Promise((ended, message) => {
    const stream = caller.stream(client.WATCH, { message, ended }, withToken);
    stream.send({ ...client.WATCH.request.create(), createRequest: { ...CREATION, key, rangeEnd: Buffer.alloc(0) } });
  });
  expect(end).toMatchObject({ code: 14 });
  caller.close();
  await behind.close();
});

describe('a caller whose token is not good', () => {
  test('is refused where etcd refuses him', async () => {
    const range = grpc.unary(client.RANGE, { ...client.RANGE.request.create(), key }, withToken);
    await expect(range).rejects.toMatchObject({ code: 16, message: 'etcdserver: invalid auth token' });
  });

  test('hears how the member is, and who the members are', async () => {
    expect((await grpc.unary(client.STATUS, {}, withToken)).leader).toBe(7);
    expect((await grpc.unary(client.MEMBER_LIST, { linearizable: false }, withToken)).header).toBeDefined();
  });

  test('is told by the maintenance service in the words of etcd’s', async () => {
    const hash = grpc.unary(client.HASH_KV, { revision: 0 }, withToken);
    await expect(hash).rejects.toMatchObject({ code: 2, message: 'auth: invalid auth token' });
  });

  test('gets no snapshot, and is told so in the same words', async () => {
    const end = await new Promise((ended) => {
      const stream = grpc.stream(client.SNAPSHOT, { message() {}, ended }, withToken);
      stream.send({});
      stream.end();
    });
    expect(end).toMatchObject({ code: 2, message: 'auth: invalid auth token' });
  });

  test('is told by the lock service that he is refused, without a code', async () => {
    const leader = grpc.unary(client.LEADER, { name: key }, withToken);
    await expect(leader).rejects.toMatchObject({ code: 2, message: 'etcdserver: invalid auth token' });
  });

  test('does not hear whether there is a member that he wants to remove', async () => {
    const removal = grpc.unary(client.MEMBER_REMOVE, { id: 1 }, withToken);
    await expect(removal).rejects.toMatchObject({ code: 16, message: 'etcdserver: invalid auth token' });
  });

  test('gets a watch that is canceled at once, with the reason, whatever else is wrong with it', async () => {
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
