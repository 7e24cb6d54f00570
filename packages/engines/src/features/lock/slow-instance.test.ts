import { expect, onTestFinished, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test.each([6000, 250])('a waiter whose questions end after %i ms without an answer lets others have the lease', (ms) =>
  simulated(async (shared, env, engine) => {
    let lateMs = 0;
    const lose = async (): Promise<void> => {
      if (lateMs === 0) return;
      await sleep(env, lateMs);
      throw new EngineError('unavailable', 'Command timed out');
    };
    const leases = new Proxy(engine.leases, {
      get(port, name) {
        const part = Reflect.get(port, name);
        if (name !== 'acquire') return typeof part === 'function' ? part.bind(port) : part;
        return (request: unknown) => part.call(port, request).finally(lose);
      },
    });
    const slow = new Coordinator(Object.create(engine, { leases: { value: leases } }), env);
    const first = await shared.lock('x').acquire();
    const waiting = slow.lock('x').run(({ token }) => token);
    await sleep(env, 1000);
    lateMs = ms;
    await first.release();
    await sleep(env, 7000);
    const next = await shared.lock('x').acquire({ waitMaxMs: 20_000 });
    lateMs = 0;
    await next.release();
    expect(await waiting).toBeGreaterThan(next.token);
  }),
);

test('a job goes on where a write that is refused takes longer than is waited for', () =>
  simulated(async (shared, env, { records }) => {
    const work = vi.fn();
    const job = await shared.job('x', { everyMs: 60_000 }, work);
    const put = records.put.bind(records);
    let isFirst = true;
    records.put = async (...given) => {
      const answer = await put(...given);
      const isLate = isFirst || !answer.stored;
      isFirst = false;
      if (isLate) await sleep(env, 6000);
      return answer;
    };
    await sleep(env, 90_000);
    expect(work).toHaveBeenCalled();
    await job.stop();
  }));

test('a saga ends where each entry of its journal takes longer than is waited for at first', () =>
  simulated(async (shared, env, { logs }) => {
    const append = logs.append.bind(logs);
    logs.append = (...given) => append(...given).finally(() => sleep(env, 7000));
    const ended = shared.sagas('s', [{ name: 'a', run: () => 1 }]).run('x', 1);
    expect(await Promise.race([ended, sleep(env, 120_000)])).toMatchObject({ kind: 'completed' });
    await shared.close();
  }));

test('a waiter that wakes with two questions under way does not give back what the second has won', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using shared = memory();
  const { leases } = shared.backend;
  const silence = () => new Promise<never>(() => {});
  const acquire = vi.spyOn(leases, 'acquire').mockResolvedValueOnce({ kind: 'busy', retryAfterMs: 50 });
  acquire.mockImplementationOnce(silence).mockImplementationOnce(silence);
  const waiting = shared.lock('x').acquire();
  await vi.advanceTimersByTimeAsync(6000);
  // No promise goes on between these timers.
  vi.advanceTimersByTime(10_000);
  await using held = await waiting;
  expect(await shared.locks()).toMatchObject([{ token: held.token }]);
});

test('who hears no answer in time leaves the last number of ids to another', () =>
  simulated(async (shared, env, engine) => {
    let lateMs = 6000;
    const leases = new Proxy(engine.leases, {
      get(port, name) {
        const part = Reflect.get(port, name);
        if (typeof part !== 'function') return part;
        return (...given: unknown[]) => part.apply(port, given).finally(() => sleep(env, lateMs));
      },
    });
    const options = { processesMax: 1, ttlMs: 10_000 };
    const waiting = new Coordinator(Object.create(engine, { leases: { value: leases } }), env).ids('x', options);
    await sleep(env, 1000);
    const others = await Promise.race([shared.ids('x', options), sleep(env, 20_000)]);
    expect(others?.worker).toBe(0);
    lateMs = 1;
    await others?.close();
    await using ids = await waiting;
    expect(ids.worker).toBe(0);
  }));

test('ids do not wait for a lease that their own renewal has prolonged too late', () =>
  simulated(async (shared, env, { leases }) => {
    using _quiet = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    await using ids = await shared.ids('x', { processesMax: 1, ttlMs: 10_000 });
    const renew = leases.renew.bind(leases);
    leases.renew = (...given) => renew(...given).finally(() => sleep(env, 9000));
    await sleep(env, 11_000);
    expect(ids.worker).toBe(0);
  }));
