import { expect, test } from 'vitest';
import { Operation } from '../../protocol/operations.ts';
import type { CoreBackend } from '../service/core-backend.ts';
import { CONNECTION_BYTES_MAX, ServedClient } from './served-client.ts';

function serve(backend: object, connection: object): ServedClient {
  return new ServedClient({
    env: { tasks: { defer: () => {} } } as never,
    backend: backend as unknown as CoreBackend,
    encoder: undefined as never,
    connection: { connection, release: () => {} } as never,
    gone: () => {},
    dirty: new Set(),
  });
}

test('a malformed watch does not raise a connection’s limit on in-flight bytes', () => {
  const calls: string[] = [];
  const connection = {
    congested: false,
    pause: () => void calls.push('pause'),
    resume: () => void calls.push('resume'),
  };
  // Its writes never complete.
  const access = { enabled: false, signed: (command: Uint8Array) => command };
  const backend = {
    view: { leads: true, leader: 1 },
    commonVersion: { has: () => true },
    writes: { add: () => undefined, hasRoomFor: () => true },
    users: { checked: () => ({ access }) },
    addressOf: () => undefined,
  };
  const session = serve(backend, connection);
  session.item(1, Operation.watch, Uint8Array.of(0xff), 0, 1);
  const put = new Uint8Array(1_000_000);
  put[0] = 1;
  for (let sent = 0, id = 2; sent <= CONNECTION_BYTES_MAX; sent += put.length, id++) {
    expect(calls).toEqual([]);
    session.item(id, Operation.write, put, 0, put.length);
    session.drained();
  }
  expect(calls).toEqual(['pause']);
});

test('rejects a write when the client has used up its share of the queue', () => {
  const underWay: number[] = [];
  let taken = 0;
  const hasRoomFor = (requests: number): boolean => underWay.push(requests) <= 2;
  const backend = {
    view: { leads: true, leader: 1 },
    commonVersion: { has: () => true },
    writes: { add: () => void taken++, hasRoomFor },
    users: { checked: () => ({ access: { enabled: false, signed: (command: Uint8Array) => command } }) },
    addressOf: () => undefined,
  };
  const session = serve(backend, { congested: false, pause() {}, resume() {} });
  for (const id of [1, 2, 3, 4]) session.item(id, Operation.write, Uint8Array.of(1), 0, 1);
  // Rejected writes do not count as in flight.
  expect([underWay, taken]).toEqual([[1, 2, 3, 3], 2]);
});
