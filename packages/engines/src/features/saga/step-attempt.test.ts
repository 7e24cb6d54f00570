import { ResilienceError } from '@quorate/patterns/resilience';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Step } from './steps.ts';

test.each([
  ['in progress is awaited', 0, ['done', 'undone']],
  ['called later is rejected', 200, ['undone']],
])('when a step fails, a once() that is %s', (_, afterMs, expected) =>
  simulated(async (shared, env) => {
    const seen: string[] = [];
    const step: Step = {
      name: 'reserve',
      attemptsMax: 1,
      run: (_scope, { once }) =>
        Promise.all([
          sleep(env, afterMs).then(() => once(() => sleep(env, 500).then(() => seen.push('done')))),
          sleep(env, 100).then(() => Promise.reject(new Error('away'))),
        ]),
      compensate: () => seen.push('undone'),
    };
    await shared.sagas('order', [step]).run('1', 0);
    await sleep(env, 1000);
    expect(seen).toEqual(expected);
  }),
);

test('once() does not run after the lease is lost, even without transactions', () =>
  simulated(async (shared, env, engine) => {
    const done: number[] = [];
    let calls = 0;
    const step: Step = {
      name: 'reserve',
      async run(_scope, { once }) {
        const call = ++calls;
        if (call === 1) engine.leases.forget();
        await sleep(env, 20_000);
        await once(() => done.push(call));
      },
    };
    await shared.sagas('order', [step]).run('1', 0);
    expect(done).toEqual([2]);
  }));

test('sagas that keep failing do not delay the other sagas of a crashed instance', () =>
  simulated(async (shared, env, engine) => {
    let isDone = false;
    const first = new Coordinator(engine, env);
    const failing = first.sagas('order', [{ name: 'pay', run: () => Promise.reject(new Error('away')) }]);
    for (let i = 100; i <= 150; i++) failing.run(`${i}`, i).catch(() => {});
    await sleep(env, 500);
    await first.close();
    const step: Step = {
      name: 'pay',
      run({ input }) {
        if (input !== 150) throw new Error('away');
        isDone = true;
      },
    };
    void shared.sagas('order', [step]).recover();
    await sleep(env, 20_000);
    await shared.close();
    expect(isDone).toBe(true);
  }));

test('a long error is truncated, so that every backend can store it', () =>
  simulated(async (shared) => {
    const run = (): Promise<never> => Promise.reject(new Error('x'.repeat(20_000)));
    const end = await shared.sagas('order', [{ name: 'pay', attemptsMax: 1, run }]).run('1', 0);
    expect(end).toMatchObject({ kind: 'stuck', why: `${'x'.repeat(10_000)}…` });
  }));

test('a step that successive deployments interrupt uses no attempt', () =>
  simulated(async (shared, env, engine) => {
    const keys: string[] = [];
    const step: Step = {
      name: 'reserve',
      attemptsMax: 1,
      async run(_scope, { key, signal }) {
        keys.push(key);
        await sleep(env, 60_000, signal);
      },
      compensate: () => keys.push('undone'),
    };
    for (const _ of [1, 2, 3]) {
      const instance = new Coordinator(engine, env);
      const ended = Promise.allSettled([instance.sagas('order', [step]).run('1', 0)]);
      await sleep(env, 1000);
      await instance.close();
      await ended;
    }
    expect(await shared.sagas('order', [step]).run('1', 0)).toMatchObject({ kind: 'completed' });
    expect(keys).toEqual(Array(4).fill(keys[0]));
  }));

test('each attempt of a step has its own signal', () =>
  simulated(async (shared, env) => {
    const signals = new Set<AbortSignal>();
    const sagas = shared.sagas('order', [
      { name: 'pay', run: (_scope, { signal }) => signals.add(signal) && sleep(env, 100) },
    ]);
    await Promise.all(['1', '2', '3'].map((id) => sagas.run(id, 0)));
    expect(signals.size).toBe(3);
  }));

test.each([
  ResilienceError.of('bulkhead-full', 'full'),
  { name: 'EngineError', outcome: 'not-applied', retryable: true },
  { name: 'CoreError', outcome: 'not-applied', retryable: false },
])('a step that has had an effect before a nested call fails with $name keeps its key, and is compensated', (error) =>
  simulated(async (shared) => {
    const paid = new Set<string>();
    const step: Step = {
      name: 'pay',
      run: (_scope, { key }) => paid.add(key) && Promise.reject(error),
      compensate: (_scope, { undoes }) => paid.delete(undoes),
    };
    expect(await shared.sagas('order', [step]).run('1', 0)).toMatchObject({ kind: 'compensated' });
    expect([...paid]).toEqual([]);
  }),
);

test.each([
  [30_000, 'completed'],
  [600_000, 'compensated'],
])('a saga whose once() is claimed by another process for %i ms more is %s', (ttlMs, kind) =>
  simulated(async (shared, _env, { leases }) => {
    const step: Step = {
      name: 'reserve',
      async run(_scope, { key, once }) {
        await leases.acquire({ name: `once/${key}`, attempt: 'a'.repeat(24), ttlMs, waits: false });
        await once(() => {});
      },
      compensate() {},
    };
    expect(await shared.sagas('order', [step]).run('1', 0)).toMatchObject({ kind });
  }),
);

test('a once() that gets no connection uses no attempt of its step', () =>
  simulated(async (shared, env, { leases }) => {
    const [acquire, until] = [leases.acquire.bind(leases), env.clock.monotonic() + 30_000];
    leases.acquire = (request) =>
      request.name.startsWith('once/') && env.clock.monotonic() < until
        ? Promise.reject(new EngineError('unavailable', 'no connection', { outcome: 'not-applied' }))
        : acquire(request);
    const step: Step = { name: 'reserve', attemptsMax: 1, run: (_scope, { once }) => once(() => 1) };
    expect(await shared.sagas('order', [step]).run('1', 0)).toMatchObject({ kind: 'completed' });
    expect(env.clock.monotonic()).toBeGreaterThan(until);
  }));

test('a once() that got no connection is not retried after its step has ended', () =>
  simulated(async (shared, env, { leases }) => {
    const [acquire, until] = [leases.acquire.bind(leases), env.clock.monotonic() + 30_000];
    leases.acquire = (request) =>
      request.name.startsWith('once/') && env.clock.monotonic() < until
        ? Promise.reject(new EngineError('unavailable', 'no connection', { outcome: 'not-applied' }))
        : acquire(request);
    let done = 0;
    const late = () => sleep(env, 8000).then(() => Promise.reject(new Error('too late')));
    const run: Step['run'] = (_scope, { once }) => Promise.race([once(() => ++done), late()]);
    await shared.sagas('order', [{ name: 'reserve', attemptsMax: 1, run, compensate() {} }]).run('1', 0);
    await sleep(env, 60_000);
    expect(done).toBe(0);
  }));

test('after close(), run() stops waiting for a step that ignores its signal', () =>
  simulated(async (shared, env) => {
    const running = shared.sagas('orders', [{ name: 'pay', run: () => new Promise(() => {}) }]).run('7', {});
    const [end] = await Promise.allSettled([running, sleep(env, 1000).then(() => shared.close())]);
    expect(end).toMatchObject({ reason: { code: 'closed', outcome: 'unknown' } });
  }, 20_000));
