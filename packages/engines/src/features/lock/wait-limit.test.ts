import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { observe } from '../../runtime/tracing/observe.ts';

test('cancelling a lock with several leases does not wait for a slow backend to release them', () =>
  simulated(async (shared, env, { leases }) => {
    const { read, write } = shared.readWriteLock('x');
    const held = [await read.acquire(), await shared.lock('b').acquire()];
    const since = env.clock.monotonic();
    const waits = Promise.allSettled(
      [write, shared.lockAll(['a', 'b'])].map((each) => each.acquire({ waitMaxMs: 500 })),
    );
    await sleep(env, 200);
    const release = leases.release.bind(leases);
    leases.release = (name, attempt) => sleep(env, 3000).then(() => release(name, attempt));
    expect(await waits).toMatchObject(Array(2).fill({ reason: { code: 'timed-out' } }));
    expect(env.clock.monotonic() - since).toBeLessThan(800);
    await Promise.all(held.map((each) => each.release()));
    expect(await shared.locks()).toEqual([]);
  }));

test('a timeout counts as refused if another process holds the lock, and as failed if the backend is silent', () =>
  simulated(async (shared, _env, { leases }) => {
    await shared.lock('taken').acquire();
    const outcomes: string[] = [];
    using _ = observe((kind) => (outcome) => kind === 'lock.take' && outcomes.push(outcome));
    leases.acquire = () => new Promise(() => {});
    for (const name of ['taken', 'free'])
      await expect(shared.lock(name).acquire({ waitMaxMs: 500 })).rejects.toThrow('500 ms');
    expect(outcomes).toEqual(['refused', 'failed']);
  }));

test('in an outage, a timeout is not blamed on the local queue, even if another lock ends meanwhile', () =>
  simulated(async (shared, env, { leases }) => {
    const other = await shared.lock('other').acquire();
    leases.acquire = () => Promise.reject(new EngineError('unavailable', 'away'));
    const waits = [1, 2, 3].map(() => shared.lock('free').acquire({ waitMaxMs: 1000 }).catch(String));
    await sleep(env, 300);
    await other.release();
    expect(await Promise.all(waits)).toEqual(Array(3).fill(expect.stringContaining('the backend did not respond')));
  }));

test.each(['lock', 'write'])('an overloaded %s keeps serving callers, and does not blame the backend', (kind) =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => sleep(env, 10).then(() => acquire(request));
    const lock = kind === 'lock' ? shared.lock('x') : shared.readWriteLock('x').write;
    const calls: Promise<unknown>[] = [];
    for (; calls.length < 600; await sleep(env, 5))
      calls.push(lock.run(() => sleep(env, 10), { waitMaxMs: 500 }).catch(String));
    const ends = (await Promise.all(calls)).slice(200, 500);
    expect(ends.filter((end) => end === undefined).length).toBeGreaterThan(30);
    expect(ends.join()).not.toContain('backend did not');
  }),
);

test('one slow response does not let callers without a deadline overtake the others indefinitely', () =>
  simulated(async (shared, env, { leases }) => {
    const [acquire, delays] = [leases.acquire.bind(leases), [1, 1, 300]];
    leases.acquire = (request) => sleep(env, delays.shift() ?? 1).then(() => acquire(request));
    const lock = shared.lock('x');
    const work = async (): Promise<void> => {
      for (let i = 0; i < 200; i++) await lock.run(() => sleep(env, 5));
    };
    const working = [work(), work()];
    const hasty = () => lock.run(() => 'served', { waitMaxMs: 200 });
    const first = hasty();
    working.push(work());
    await expect(first).rejects.toMatchObject({ code: 'timed-out' });
    await sleep(env, 1500);
    expect(await hasty()).toBe('served');
    await Promise.all(working);
  }));

test('a waiter that times out during an outage is told of the outage', () =>
  simulated(async (shared, env, { leases }) => {
    await leases.acquire({ name: 'x', attempt: 'other', ttlMs: 2000, waits: false });
    const waiting = shared.lock('x').acquire({ waitMaxMs: 9000 });
    await sleep(env, 100);
    leases.acquire = () => Promise.reject(new EngineError('unavailable', 'it is down'));
    await expect(waiting).rejects.toThrow('another process held it, and then the backend failed: it is down');
  }));

test('a lock with several leases reports a TTL that is too short to acquire them all', () =>
  simulated(async (shared, env, { leases }) => {
    const [acquire, renew] = [leases.acquire.bind(leases), leases.renew.bind(leases)];
    leases.acquire = (request) => acquire(request).finally(() => sleep(env, 300));
    leases.renew = (...all) => renew(...all).finally(() => sleep(env, 300));
    for (const lock of [shared.lockAll(['a', 'b'], { ttlMs: 500 }), shared.readWriteLock('x', { ttlMs: 500 }).read])
      await expect(lock.acquire()).rejects.toThrow('use a longer ttlMs');
  }));

test.each(['lockAll', 'write'])('%s keeps waiting through any number of outages', (kind) =>
  simulated(async (shared, env, { leases }) => {
    const name = kind === 'lockAll' ? 'b' : 'semaphore/0/readers/x';
    await leases.acquire({ name, attempt: 'other', ttlMs: 3_600_000, waits: false });
    const lock = kind === 'lockAll' ? shared.lockAll(['a', 'b']) : shared.readWriteLock('x').write;
    const ending = lock.run(() => 'had').catch((error: unknown) => error);
    const renew = leases.renew.bind(leases);
    for (let outage = 0; outage < 15; outage++) {
      await sleep(env, 30_000);
      leases.renew = () => Promise.reject(new EngineError('unavailable', 'it is down'));
      await sleep(env, 12_000);
      leases.renew = renew;
      // It acquires the last lease, and starts over behind another holder.
      const first = kind === 'lockAll' ? 'a' : 'read-write/x';
      await leases.acquire({ name: first, attempt: `third ${outage}`, ttlMs: 8000, waits: false });
      if (kind === 'lockAll') await leases.release(name, 'other');
      await sleep(env, 7000);
      await leases.acquire({ name, attempt: 'other', ttlMs: 3_600_000, waits: false });
    }
    await leases.release(name, 'other');
    expect(await ending).toBe('had');
  }),
);

const refuse = (): Promise<never> => Promise.reject(new EngineError('refused', 'no right'));

test.each<[string, (shared: Coordinator) => Promise<unknown>]>([
  ['lockAll', (shared) => shared.lockAll(['ann', 'bob']).acquire()],
  ['a reader', (shared) => shared.readWriteLock('stock').read.acquire()],
])('%s that fails halfway reports not-applied only if every lease was released', async (_, takeParts) => {
  for (const stays of [false, true])
    await simulated(async (shared, _env, { leases }) => {
      const acquire = leases.acquire.bind(leases);
      leases.acquire = (asked) => {
        leases.acquire = refuse;
        return acquire(asked);
      };
      if (stays) leases.release = refuse;
      const outcome = stays ? 'unknown' : 'not-applied';
      await expect(takeParts(shared)).rejects.toMatchObject({ code: 'refused', outcome });
      expect(await shared.locks()).toHaveLength(Number(stays));
    });
});
