import { createHash } from 'node:crypto';
import type { Core } from '@quorate/cluster/core';
import { afterEach, expect, test, vi } from 'vitest';
import type { ServerStream } from '../grpc/method.ts';
import type { SnapshotResponse } from '../messages/maintenance.ts';
import { Machine } from '../snapshot/snapshot.fixture.ts';
import { snapshotMethod } from './snapshot.ts';

afterEach(() => {
  vi.useRealTimers();
});

/** A client that becomes congested after `room` messages. */
class Client implements ServerStream<SnapshotResponse> {
  readonly context = { timeoutMs: undefined, metadata: () => undefined, onCancel() {} };
  readonly got: Buffer[] = [];
  readonly left: number[] = [];
  room = 5;
  end = (): void => {};
  failure: unknown;

  get congested(): boolean {
    return this.room === 0;
  }
  send({ blob, remainingBytes }: SnapshotResponse): void {
    this.got.push(Buffer.from(blob));
    this.left.push(remainingBytes);
    this.room -= 1;
  }
  hold(): void {}
  release(): void {}
  fail(error: unknown): void {
    this.failure = error;
  }
}

function served() {
  const state = new Machine();
  for (let i = 0; i < 3000; i++) state.put(`key${i}`, 'x'.repeat(100));
  let frozen = 0;
  const freeze = () => {
    frozen += 1;
    const view = state.machine.freeze();
    return Object.assign(Object.create(view), {
      [Symbol.dispose]: () => {
        frozen -= 1;
        view[Symbol.dispose]();
      },
    });
  };
  const method = snapshotMethod({ freeze, members: [] } as unknown as Core, false);
  return { method, isFrozen: () => frozen > 0 };
}

test('a snapshot respects backpressure, reports the remaining bytes and ends with its checksum', async () => {
  const { method, isFrozen } = served();
  const client = new Client();
  const ended = new Promise<void>((resolve) => {
    client.end = resolve;
  });
  const listener = method.open(client);
  listener.message({});
  await vi.waitFor(() => expect(client.got).toHaveLength(5));
  for (let i = 0; i < 10; i++) await new Promise((resolve) => setImmediate(resolve));
  expect([client.got.length, isFrozen()]).toEqual([5, true]);
  client.room = Number.POSITIVE_INFINITY;
  listener.drained();
  await ended;
  listener.closed();
  expect(isFrozen()).toBe(false);
  const digest = client.got.pop()!;
  const file = Buffer.concat(client.got);
  expect(digest).toEqual(createHash('sha256').update(file).digest());
  expect(client.left[0]).toBe(file.length - client.got[0]!.length);
  expect(client.left.slice(-2)).toEqual([0, 0]);
});

test('a download is aborted if the client reads nothing for a minute', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const { method } = served();
  const client = new Client();
  const listener = method.open(client);
  listener.message({});
  while (client.got.length < 5) await new Promise((resolve) => setImmediate(resolve));
  vi.advanceTimersByTime(59_999);
  expect(client.failure).toBeUndefined();
  vi.advanceTimersByTime(1);
  expect(client.failure).toMatchObject({ code: 'timed-out' });
  listener.closed();
});

test('at most four snapshots are sent concurrently', () => {
  const { method } = served();
  const listeners = [1, 2, 3, 4].map(() => method.open(new Client()));
  expect(() => method.open(new Client())).toThrow(expect.objectContaining({ code: 'too-many-requests' }));
  listeners[0]!.closed();
  method.open(new Client());
});
