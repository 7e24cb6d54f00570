import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { memory } from '../backends/memory/index.ts';
import type { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';
import { simulated as inSimulation } from './simulated.fixture.ts';

/** Rejections that nobody handles while `act` runs, and in the turns after it. */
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

test('who leads, who waits for that, and what is begun are ended by close without a word, also when nobody waits for them', async () => {
  const found = await unhandled(async () => {
    const shared = memory();
    const untilTold = (signal: AbortSignal): Promise<never> =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    void shared.election('leader').run(({ signal }) => untilTold(signal));
    void shared.election('leader').run(({ signal }) => untilTold(signal));
    void shared.election('sleeper').run(({ signal }) => delay(60_000, undefined, { signal }));
    await new Promise((resolve) => setImmediate(resolve));
    await shared.close();
    void shared.job('nightly', { everyMs: 1000 }, () => {});
  });
  expect(found).toEqual([]);
});

test('what fails for another reason is heard of', async () => {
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
  ['what was on its way to a waiter is given back when close ends', 100, 0],
  ['close does not wait long for an engine to hear that a waiter has gone', 4000, 1],
])('%s', (_what, answerMs, left) =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => acquire(request).finally(() => sleep(env, answerMs));
    const waiting = Promise.allSettled([shared.lock('x').acquire()]);
    await sleep(env, 10);
    await shared.close();
    expect(await leases.held!('x')).toHaveLength(left);
    expect(await waiting).toMatchObject([{ reason: { code: 'closed' } }]);
  }),
);

test('an instance is out of the registry after close, also where a record that is to expire gets another revision', () =>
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
  ['a job', (shared) => shared.job('j', { everyMs: 500 }, untilAborted)],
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

test('who waits for a silent engine to know of a job, or for the end of a saga, does not outlast close', () =>
  inSimulation(async (shared, env, engine) => {
    vi.spyOn(engine.records, 'get').mockReturnValue(new Promise(() => {}));
    const codes: string[] = [];
    const sagas = shared.sagas('order', [{ name: 'pay', run: () => {} }]);
    for (const call of [shared.job('j', { everyMs: 1000 }, () => {}), sagas.run('1', 0)])
      call.catch(({ code }) => codes.push(code));
    await sleep(env, 100);
    await shared.close();
    await sleep(env, 1);
    expect(codes).toEqual(['closed', 'closed']);
  }));
