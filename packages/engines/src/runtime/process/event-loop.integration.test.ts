import { Instant } from '@quorate/patterns/base';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MemoryBackend } from '../../backends/memory/memory-engine.ts';
import { Coordinator } from '../../coordinator.ts';
import { eventLoop } from './event-loop.ts';
import { processEnv } from './process-env.ts';

const KEYS = [...'abcdefgh'];

type Begin = (shared: Coordinator, work: () => void) => Promise<unknown>;

const deliveries: Begin = async (shared, work) => {
  await shared.outbox().send(undefined, ...KEYS.map((key) => ({ key, body: 0 })));
  void shared.outbox().relay(work);
};
const steps: Begin = (shared, run) => {
  const sagas = shared.sagas('orders', [{ name: 'print', run }]);
  return Promise.all(KEYS.map((id) => sagas.run(id, 0)));
};
const jobs: Begin = (shared, work) =>
  Promise.all(KEYS.map(async (name) => (await shared.cron(name, { everyMs: 1e10 }, work)).runNow()));

const locks: Begin = (shared, work) => Promise.all(KEYS.map((name) => shared.lock(name).run(work)));
const permits: Begin = (shared, work) => Promise.all(KEYS.map((name) => shared.semaphore(name, { size: 1 }).run(work)));
const writers: Begin = (shared, work) => Promise.all(KEYS.map((name) => shared.readWriteLock(name).write.run(work)));
const joints: Begin = (shared, work) => Promise.all(KEYS.map((name) => shared.lockAll([name]).run(work)));
const onces: Begin = (shared, work) => Promise.all(KEYS.map((key) => shared.once(key, work)));

function onServer(): Coordinator {
  return new Coordinator<never>(
    Object.defineProperty(new MemoryBackend(processEnv()), 'isInProcess', { value: false }),
    processEnv(),
  );
}

const block = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const compute = (): void => block(25);

test.each(Object.entries({ deliveries, steps, jobs, locks, permits, writers, joints, onces }))(
  'timers run between CPU-bound %s',
  async (_what, begin) => {
    await using shared = onServer();
    using _uptime = vi.spyOn(process, 'uptime').mockReturnValue(3600);
    let ticks = 0;
    const ticking = setInterval(() => ticks++, 1);
    onTestFinished(() => clearInterval(ticking));
    const seen: number[] = [];
    await begin(shared, () => {
      seen.push(ticks);
      compute();
    });
    await expect.poll(() => seen.length, { timeout: 60_000 }).toBe(KEYS.length);
    // The first two may share an iteration, because a message can arrive in the iteration that sent it.
    expect(new Set(seen.slice(1)).size).toBe(KEYS.length - 1);
  },
);

test.each(Object.entries({ deliveries, steps, jobs, locks, onces }))(
  '%s that have yielded do not start after close',
  async (_what, begin) => {
    const shared = onServer();
    let calls = 0;
    await new Promise((resolve) => {
      const work = (): void => {
        compute();
        if (++calls === 2) resolve(shared.close());
      };
      begin(shared, work).catch(() => {});
    });
    expect(calls).toBe(2);
  },
);

test('runMaxMs does not include the wait behind other deliveries', async () => {
  await using shared = onServer();
  await shared.outbox().send(undefined, ...KEYS.map((key) => ({ key, body: 0 })));
  const deliver = vi.fn(compute);
  void shared.outbox().relay(deliver, { runMaxMs: 100, attemptsMax: 1 });
  await expect.poll(() => shared.outboxes(), { timeout: 30_000 }).toEqual([]);
  expect(deliver).toHaveBeenCalledTimes(KEYS.length);
});

test('CPU-bound work is followed by an idle period', async () => {
  await using shared = onServer();
  const begunAt: number[] = [];
  const work = (): void => {
    begunAt.push(performance.now());
    block(300);
  };
  await Promise.all(['a', 'b'].map((name) => shared.lock(name).run(work)));
  // A lower bound, so a slow machine cannot fail it.
  expect(begunAt[1]! - begunAt[0]!).toBeGreaterThan(325);
});

test('a delivery that acquires a lock does not wait for all the deliveries that have not started', async () => {
  await using shared = onServer();
  const begun = vi.fn(compute);
  const begunBefore = await new Promise<number>((resolve) => {
    void deliveries(shared, () => {
      begun();
      return shared.lock('x').run(() => resolve(begun.mock.calls.length));
    });
  });
  expect(begunBefore).toBeLessThanOrEqual(3);
});

test('work that is cancelled while it yields does not start', async () => {
  await using shared = onServer();
  const stop = new AbortController();
  const work = vi.fn(() => {
    compute();
    if (work.mock.calls.length === 2) stop.abort();
  });
  await Promise.allSettled(KEYS.map((name) => shared.lock(name).run(work, { signal: stop.signal })));
  expect(work).toHaveBeenCalledTimes(2);
  expect(await shared.locks()).toEqual([]);
});

test('work whose lease expires in a pause while it yields does not start', async () => {
  await using shared = onServer();
  const work = vi.fn(() => {
    setTimeout(() => block(1600), 1);
    compute();
  });
  compute();
  await Promise.allSettled(['a', 'b'].map((key) => shared.once(key, work, { ttlMs: 1500 })));
  expect(work).toHaveBeenCalledOnce();
});

test('a leader that loses its lease while it yields campaigns again', async () => {
  await using shared = onServer();
  compute();
  const migration = shared.lock('tables').run(() => block(1100));
  expect(await shared.election('leader', { ttlMs: 1000 }).run(() => 'led')).toBe('led');
  await migration;
});

test.each(Object.entries({ locks, permits, writers, joints, onces }))(
  '%s do not start if the lease has expired by the clock, even before the timer fires',
  async (_what, begin) => {
    await using shared = onServer();
    const { clock } = processEnv();
    using monotonic = vi.spyOn(clock, 'monotonic');
    const work = vi.fn(() => {
      compute();
      monotonic.mockReturnValue(Instant.add(clock.monotonic(), 60_000));
    });
    await expect(begin(shared, work)).rejects.toMatchObject({ code: 'lease-lost' });
    expect(work).toHaveBeenCalledOnce();
  },
);

test('a once that acquires its lease just before close does not stay queued', async () => {
  const shared = onServer();
  const { records } = shared.backend;
  const get = records.get.bind(records);
  let leases = 0;
  vi.spyOn(records, 'get').mockImplementation(async (name, held) => {
    if (held !== undefined && ++leases === KEYS.length) void shared.close();
    while (held !== undefined && leases < KEYS.length) await new Promise(setImmediate);
    return get(name);
  });
  const ends = await Promise.allSettled(KEYS.map((key) => shared.once(key, compute)));
  const closed = ends.filter((end) => end.status === 'rejected' && end.reason.code === 'closed');
  // The first need not yield, and `close` waits for it.
  expect(closed.length).toBeGreaterThanOrEqual(KEYS.length - 1);
});

test('a CPU-bound holder that is asked to stop can still re-enter with its token', async () => {
  const shared = onServer();
  const lock = shared.lock('a');
  const cleared = lock.run(async ({ token }) => {
    compute();
    void shared.close();
    await undefined;
    return lock.run(({ signal }) => signal.aborted, { token });
  });
  expect(await cleared).toBe(true);
});

test('time spent waiting for events does not delay the next callback, but time spent computing does', async () => {
  const startsImmediately = (): boolean => eventLoop.run(() => true, []) === true;
  compute();
  expect(startsImmediately()).toBe(false);
  await eventLoop.run(() => {}, []);
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(startsImmediately()).toBe(true);
});
