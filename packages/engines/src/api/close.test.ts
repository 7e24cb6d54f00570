import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { memory } from '../backends/memory/index.ts';
import { claimOf } from '../conformance/coordination/request-claim.ts';
import { PortLink } from '../conformance/port-link.ts';
import { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';
import { simulated as inSimulation } from './simulated.fixture.ts';

/** Collects the unhandled rejections during `act` and shortly after it. */
async function unhandled(act: () => Promise<void>): Promise<unknown[]> {
  const found: unknown[] = [];
  const hear = (reason: unknown): void => void found.push(reason);
  const others = process.listeners('unhandledRejection');
  process.removeAllListeners('unhandledRejection');
  process.on('unhandledRejection', hear);
  try {
    await act();
    await new Promise((resolve) => setImmediate(resolve));
  } finally {
    process.off('unhandledRejection', hear);
    for (const other of others) process.on('unhandledRejection', other);
  }
  return found;
}

test('close ends leaders, candidates and pending starts without unhandled rejections', async () => {
  const found = await unhandled(async () => {
    const shared = memory();
    const untilAbortedBy = (signal: AbortSignal): Promise<never> =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    void shared.election('leader').run(({ signal }) => untilAbortedBy(signal));
    void shared.election('leader').run(({ signal }) => untilAbortedBy(signal));
    void shared.election('sleeper').run(({ signal }) => delay(60_000, undefined, { signal }));
    await new Promise((resolve) => setImmediate(resolve));
    await shared.close();
    void shared.cron('nightly', { everyMs: 1000 }, () => {});
  });
  expect(found).toEqual([]);
});

test('other failures still become unhandled rejections', async () => {
  const wrong = new Error('wrong');
  const found = await unhandled(async () => {
    void memory()
      .election('leader')
      .run(() => Promise.reject(wrong));
    await new Promise((resolve) => setTimeout(resolve, 20));
  });
  expect(found).toEqual([wrong]);
});

const simulated = (run: Parameters<typeof inSimulation<void>>[0]): Promise<void> => inSimulation(run, 60_000);

test.each([
  ['a grant that was in flight to a waiter is released before close ends', 100, 0],
  ['close waits only briefly for a waiter to leave the queue', 4000, 1],
])('%s', (_what, responseMs, left) =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => acquire(request).finally(() => sleep(env, responseMs));
    const waiting = Promise.allSettled([shared.lock('x').acquire()]);
    await sleep(env, 10);
    await shared.close();
    expect(await leases.held('x')).toHaveLength(left);
    expect(await waiting).toMatchObject([{ reason: { code: 'closed' } }]);
  }),
);

test('close deregisters an instance, even if setting an expiry changes the revision', () =>
  simulated(async (shared, _env, { records }) => {
    records.expire = async (key) => {
      const { value, revision } = (await records.get(key))!;
      await records.put(key, value, revision);
    };
    await shared.register('web', {});
    await shared.close();
    expect(await records.list('instances/')).toEqual([]);
  }));

const untilAborted = ({ signal }: { readonly signal: AbortSignal }): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', resolve));

test.each<[string, (shared: Coordinator<never>) => unknown]>([
  ['a relay', (shared) => shared.outbox('o').relay(() => {})],
  ['recover', (shared) => shared.sagas('s', [{ name: 'a', run() {} }]).recover()],
  ['a saga', (shared) => shared.sagas('s', [{ name: 'a', run: (_scope, call) => untilAborted(call) }]).run('x', 1)],
  ['an election', (shared) => shared.election('e').run(untilAborted)],
  ['a registration', (shared) => shared.register('web', {})],
  ['a job', (shared) => shared.cron('j', { everyMs: 500 }, untilAborted)],
  ['a semaphore', (shared) => shared.semaphore('s', { size: 2 }).run(untilAborted)],
])('close needs no timer to end %s', async (_what, begin) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const shared = memory();
  const begun = Promise.allSettled([begin(shared)]);
  await vi.advanceTimersByTimeAsync(2000);
  await shared.close();
  await begun;
  expect(await shared.locks()).toEqual([]);
});

test('registering a job on a silent backend, or waiting for a saga, does not outlast close', () =>
  inSimulation(async (shared, env, engine) => {
    vi.spyOn(engine.records, 'get').mockReturnValue(new Promise(() => {}));
    const codes: string[] = [];
    const sagas = shared.sagas('order', [{ name: 'pay', run: () => {} }]);
    for (const call of [shared.cron('j', { everyMs: 1000 }, () => {}), sagas.run('1', 0)])
      call.catch(({ code }) => codes.push(code));
    await sleep(env, 100);
    await shared.close();
    await sleep(env, 1);
    expect(codes).toEqual(['closed', 'closed']);
  }));

type Call = (shared: Coordinator, work: () => Promise<string>) => Promise<unknown>;

const request: Call = async (shared, work) => {
  const claim = await claimOf(shared, 'k', '', undefined, undefined, 'broken off');
  return typeof claim === 'string' ? claim : claim.keep(await work());
};
const saga: Call = async (shared, run) => {
  const orders = shared.sagas('orders', [{ name: 'pay', run }]);
  void orders.recover();
  return (await orders.run('7', {})).kind;
};

test.each<[string, Call]>([
  ['once', (shared, work) => shared.once('k', work)],
  ['a request', request],
  ['a step', saga],
])('%s that ends during close and a short outage is recorded', (_what, call) =>
  simulated(async (other, env, engine) => {
    const link = new PortLink();
    const shared = new Coordinator<never>(link.before(engine), env);
    const work = vi.fn(() => sleep(env, 1000).then(() => 'completed'));
    const first = call(shared, work);
    await sleep(env, 500);
    link.set('cut');
    await Promise.allSettled([first, shared.close(), sleep(env, 2000).then(() => link.set('pass'))]);
    await sleep(env, 20_000);
    expect(await call(other, work)).toBe('completed');
    expect(work).toHaveBeenCalledOnce();
  }),
);

test("close waits at most 5 more seconds for a silent backend, whatever a lock's timeout", () =>
  simulated(async (shared, env, { leases }) => {
    await shared.lock('x', { timeoutMs: 20_000, ttlMs: 60_000 }).acquire();
    leases.release = () => new Promise(() => {});
    const since = env.clock.monotonic();
    await shared.close({ timeoutMs: 500 });
    expect(Math.round((env.clock.monotonic() - since) / 100)).toBe(55);
  }));

describe('a closed coordinator', () => {
  test.each([
    ['job', (shared) => shared.cron('x', { everyMs: 1000 }, () => {})],
    ['register', (shared) => shared.register('web', 1)],
    ['instances', (shared) => shared.instances('web')],
    ['settings', (shared) => shared.settings('shop', { color: 'green' })],
  ] satisfies [string, (shared: ReturnType<typeof memory>) => Promise<unknown>][])(
    'rejects %s with closed, also if the call has just begun',
    async (_name, begin) => {
      const shared = memory();
      const beginning = begin(shared);
      const ends = Promise.allSettled([beginning]);
      await shared.close();
      expect(await ends).toMatchObject([{ status: 'rejected', reason: { code: 'closed' } }]);
      await expect(begin(shared)).rejects.toMatchObject({ code: 'closed' });
    },
  );
});
