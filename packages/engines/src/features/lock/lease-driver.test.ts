import { expect, onTestFinished, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test.each([6000, 250])('a waiter whose requests fail after %i ms without a response does not block others', (ms) =>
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

test('a job continues if a refused write takes longer than its timeout', () =>
  simulated(async (shared, env, { records }) => {
    const work = vi.fn();
    const job = await shared.cron('x', { everyMs: 60_000 }, work);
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

test('a saga ends even if every journal write outlasts the first timeout', () =>
  simulated(async (shared, env, { logs }) => {
    const append = logs.append.bind(logs);
    logs.append = (...given) => append(...given).finally(() => sleep(env, 7000));
    const ended = shared.sagas('s', [{ name: 'a', run: () => 1 }]).run('x', 1);
    expect(await Promise.race([ended, sleep(env, 120_000)])).toMatchObject({ kind: 'completed' });
    await shared.close();
  }));

test('a waiter that resumes with two requests in flight does not release what the second acquired', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using shared = memory();
  const { leases } = shared.backend;
  const silence = () => new Promise<never>(() => {});
  const acquire = vi.spyOn(leases, 'acquire').mockResolvedValueOnce({ kind: 'busy', retryAfterMs: 50 });
  acquire.mockImplementationOnce(silence).mockImplementationOnce(silence);
  const waiting = shared.lock('x').acquire();
  await vi.advanceTimersByTimeAsync(6000);
  // No promise callback runs between these timers.
  vi.advanceTimersByTime(10_000);
  await using held = await waiting;
  expect(await shared.locks()).toMatchObject([{ token: held.token }]);
});

test('a process that never gets a timely response leaves the last worker id to another', () =>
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

test('ids do not wait for a lease that their own late renewal has extended', () =>
  simulated(async (shared, env, { leases }) => {
    using _quiet = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    await using ids = await shared.ids('x', { processesMax: 1, ttlMs: 10_000 });
    const renew = leases.renew.bind(leases);
    leases.renew = (...given) => renew(...given).finally(() => sleep(env, 9000));
    await sleep(env, 11_000);
    expect(ids.worker).toBe(0);
  }));

test.each([20_000, 21_500, 23_000])(
  'a waiter whose subscription ends after %i ms polls soon, instead of finishing a long delay',
  (endMs) =>
    simulated(async (shared, env, engine) => {
      const held = await shared.lock('x', { ttlMs: 60_000 }).acquire();
      const cut = new AbortController();
      const released = engine.leases.released.bind(engine.leases);
      engine.leases.released = (name) => released(name, cut.signal);
      const waiting = new Coordinator(engine, env).lock('x').run(() => env.clock.monotonic());
      await sleep(env, endMs);
      cut.abort();
      await held.release();
      const freeAt = env.clock.monotonic();
      expect((await waiting) - freeAt).toBeLessThan(700);
    }),
);

test('the default TTL rises to the minimum of the backend', () =>
  simulated(async (shared, _, engine) => {
    Object.assign(engine.guarantees, { ttlMinMs: 45_000 });
    const orders = shared.sagas('orders', [{ name: 'pay', run: (_scope, { once }) => once(() => 'paid') }]);
    expect(await orders.run('7', {})).toMatchObject({ kind: 'completed' });
    await shared.register('web', 1);
    const ids = await shared.ids('orders');
    expect(() => shared.lock('x', { ttlMs: 10_000 })).toThrow('at least 45000');
    await ids.close();
    await shared.close();
  }));
