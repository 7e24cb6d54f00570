import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import { Warnings } from '../../../runtime/warnings.ts';
import { ReleaseSubscription } from '../../support/leases/release-subscription.ts';
import { listenerOn, owning, subscribeBy } from './subscriber.ts';

class Connection extends EventEmitter {
  isOpen = true;
  query = async (): Promise<void> => {};
  unref = vi.fn();

  async end(): Promise<void> {
    this.isOpen = false;
    setImmediate(() => this.emit('end'));
  }
}

const { signal } = new AbortController();

test('a connection that cannot listen is ended when it is replaced, without affecting its replacement', async () => {
  const made = [new Connection(), new Connection()];
  made[0]!.query = () => Promise.reject(new Error('cannot execute LISTEN during recovery'));
  const next = [...made];
  const subscription = new ReleaseSubscription(subscribeBy(owning(() => next.shift()!)!.connect, 'handovers'));
  await expect(subscription.of('a', signal).next()).rejects.toThrow('during recovery');
  void subscription.of('a', signal).next();
  for (const _ of [1, 2]) await new Promise(setImmediate);
  expect([made.map(({ isOpen }) => isOpen), subscription.isLive]).toEqual([[false, true], true]);
});

test('a connection that is created during close is ended', async () => {
  const made = new Connection();
  const own = owning(async () => made)!;
  const connecting = own.connect();
  own[Symbol.dispose]();
  await expect(connecting).rejects.toMatchObject({ code: 'closed' });
  expect([made.isOpen, made.unref.mock.calls.length]).toEqual([false, 1]);
});

test('a subscriber that the application has connected is not owned', () => {
  const postgresJs = Object.assign(() => new Connection(), { listen: async () => {} });
  expect([owning(new Connection()), owning(postgresJs)]).toEqual([undefined, undefined]);
});

test('coordinators that share a subscriber leave one listener, on one channel', () => {
  const made = new Connection();
  const all = [1, 2, 3].map(() => listenerOn(made, processEnv(), new Warnings()));
  for (const { subscription } of all) void subscription.of('a', signal).next();
  expect([made.listenerCount('notification'), new Set(all.map(({ channel }) => channel)).size]).toEqual([1, 1]);
});

test('an unconnected client from a function is connected, and may fail immediately', async () => {
  const made = Object.assign(new Connection(), { _connecting: false, _connected: false });
  const connect = vi.fn(async () => made.emit('error', new Error('terminating connection')));
  const ended = vi.fn();
  await subscribeBy(() => Object.assign(made, { connect }), 'handovers')(() => {}, ended);
  expect([connect.mock.calls.length, ended.mock.calls.length]).toEqual([1, 1]);
});

test('a subscriber that keeps failing causes one warning, with the reason', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const subscription = new ReleaseSubscription(() => Promise.reject(new Error('role "ann" does not exist')));
  const counts: number[] = [];
  for (const times of [5, 50]) {
    for (let i = 0; i < times; i++) await Promise.allSettled([subscription.of('a', signal).next()]);
    counts.push(warn.mock.calls.length);
  }
  expect(counts).toEqual([0, 1]);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('does not exist'), { code: 'QUORATE_POOL' });
});

test('a failing subscriber is created twice a second, however many callers wait', () =>
  simulated(async (_shared, env) => {
    const make = vi.fn(() => Promise.reject(new Error('role "ann" does not exist')));
    const { subscription } = listenerOn(make, env, new Warnings());
    for (let i = 0; i < 200; i++) await Promise.allSettled([subscription.of(`${i}`, signal).next(), sleep(env, 10)]);
    expect(make).toHaveBeenCalledTimes(4);
  }));

test('a client without unref is still ended, and a pooled one is discarded through its pool', async () => {
  const [own, lent] = [new Connection(), Object.assign(new Connection(), { release: vi.fn() })];
  own.unref.mockImplementation(() => {
    throw new TypeError('this.stream.unref is not a function');
  });
  for (const each of [own, lent]) {
    using owned = owning(() => each)!;
    await owned.connect();
  }
  expect([own.isOpen, lent.unref.mock.calls, lent.release.mock.calls]).toEqual([false, [], [[true]]]);
});
