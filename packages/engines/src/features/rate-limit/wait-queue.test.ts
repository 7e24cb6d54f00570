import { describe, expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const HOUR = { max: 100, windowMs: 3_600_000 };

describe.each([1, 20])('with a backend latency of %i ms', (latencyMs) => {
  const withLatency: typeof simulated = (run) =>
    simulated((shared, env, backend) => {
      const { meters } = backend;
      const [consume, within] = [meters.consume.bind(meters), meters.consumeWithin.bind(meters)];
      meters.consume = (...all) => sleep(env, latencyMs).then(() => consume(...all));
      meters.consumeWithin = (...all) => sleep(env, latencyMs).then(() => within(...all));
      return run(shared, env, backend);
    });

  test('a call that is cancelled before the request consumes nothing', () =>
    withLatency(async (shared, env) => {
      const [limit, stop] = [shared.limit('x', HOUR), new AbortController()];
      const all = Promise.allSettled(Array.from({ length: 100 }, () => limit.acquire(stop)));
      stop.abort();
      await Promise.all([all, sleep(env, 1000)]);
      expect(await limit.remaining()).toBe(100);
    }));

  test('concurrent tryAcquire calls get the same results as sequential ones', () =>
    withLatency(async (shared, env) => {
      const random = env.random.stream('amounts');
      for (let round = 0; round < 300; round++) {
        const limit = shared.limit(`x${round}`, HOUR);
        let left = random.below(100);
        await limit.acquire({ amount: 100 - left });
        const amounts = Array.from({ length: random.below(60) }, () => 1 + random.below(random.below(3) ? 3 : 100));
        const results = await Promise.all(amounts.map((amount) => limit.tryAcquire({ amount })));
        for (const [i, { taken, retryAfterMs }] of results.entries()) {
          expect(taken).toBe(amounts[i]! <= left);
          if (taken) left -= amounts[i]!;
          else expect(retryAfterMs).toBeGreaterThan(3_500_000);
        }
      }
    }));

  test.each([
    { perSecond: 200, burst: 5 },
    { max: 5, windowMs: 25 },
  ])('%j decides every call, keeps the order within a priority despite cancellations, and is never exceeded', (rule) =>
    withLatency(async (shared, env) => {
      const random = env.random.stream('calls');
      const passed: { i: number; priority: number; amount: number; at: number }[] = [];
      const calls: Promise<unknown>[] = [];
      for (let i = 0; i < 1500; i++) {
        const [priority, amount, stop] = [random.below(2), 1 + random.below(5), new AbortController()];
        const waitMaxMs = [0, 30, 300, Number.POSITIVE_INFINITY][random.below(4)]!;
        if (random.below(3) === 0) void sleep(env, random.below(100)).then(() => stop.abort({ code: 'enough' }));
        const since = env.clock.monotonic();
        const call = shared.limit('x', rule).acquire({ priority, amount, waitMaxMs, signal: stop.signal });
        const ended = call.then(
          () => passed.push({ i, priority, amount, at: env.clock.monotonic() }),
          ({ code }) => expect(['enough', 'rate-limited']).toContain(code),
        );
        calls.push(ended.then(() => expect(env.clock.monotonic() - since).toBeLessThan(waitMaxMs + 15 * latencyMs)));
        if (random.below(3) === 0) await sleep(env, random.below(50));
      }
      await Promise.all(calls);
      expect(passed.length).toBeGreaterThan(300);
      for (const lane of [0, 1]) {
        const order = passed.filter(({ priority }) => priority === lane).map(({ i }) => i);
        expect(order).toEqual(order.toSorted((a, b) => a - b));
      }
      for (const first of passed) {
        const window = passed.filter(({ at }) => at >= first.at && at < first.at + 24.9);
        expect(window.reduce((sum, { amount }) => sum + amount, 0)).toBeLessThanOrEqual('max' in rule ? 5 : 10);
      }
    }),
  );

  test('no waiter is admitted after close(), even with onFailure: allow', () =>
    withLatency(async (shared, env) => {
      const limit = shared.limit('x', { perSecond: 100, burst: 1, onFailure: 'allow' });
      let passed = 0;
      const all = Promise.all(Array.from({ length: 200 }, () => limit.run(() => passed++).catch(({ code }) => code)));
      await sleep(env, 105);
      const before = passed;
      await shared.close();
      expect((await all).slice(before)).toEqual(Array(200 - before).fill('closed'));
    }));

  test('the grant of a cancelled call goes to the next waiter', () =>
    withLatency(async (shared, env) => {
      const limit = shared.limit('x', { perSecond: 100 });
      let passed = 0;
      for (let i = 0; i < 2500; i++) {
        const stop = new AbortController();
        void sleep(env, 500).then(() => stop.abort());
        limit.run(() => passed++, stop).catch(() => {});
        await sleep(env, 4);
      }
      expect(passed).toBeGreaterThan(1050);
    }));

  test('a call that may not wait gets its result while higher priorities keep arriving', () =>
    withLatency(async (shared) => {
      const limit = shared.limit('x', { perSecond: 100, burst: 1 });
      let served = 0;
      const tried = [limit.tryAcquire(), limit.acquire({ waitMaxMs: 0 }).catch(() => {})];
      const urgent = [1, 2, 3].map(async () => {
        while (served < 100) await limit.run(() => served++, { priority: 1 });
      });
      await Promise.all(tried);
      expect(served).toBeLessThan(5);
      await Promise.all(urgent);
    }));

  test.each([
    { perSecond: 1, burst: 1 },
    { max: 1, windowMs: 1000 },
  ])('retryAfterMs behind a long queue for %j is the time until that queue is served', (rule) =>
    withLatency(async (shared, env) => {
      const limit = shared.limit('x', rule);
      const queue = Promise.all(Array.from({ length: 20 }, () => limit.acquire()));
      const { retryAfterMs } = await limit.acquire({ waitMaxMs: 200 }).catch((error) => error);
      const since = env.clock.monotonic();
      await queue;
      expect(Math.abs(env.clock.monotonic() - since - retryAfterMs)).toBeLessThan(1000);
    }),
  );
});

test('each call times out after the timeoutMs of its own RateLimiter object', () =>
  simulated(async (shared, env, { meters }) => {
    meters.consume = () => new Promise(() => {});
    const since = env.clock.monotonic();
    const failed = (timeoutMs: number): Promise<unknown> =>
      shared
        .limit('x', { perSecond: 10, timeoutMs })
        .acquire()
        .catch(() => env.clock.monotonic() - since);
    const times = await Promise.all([failed(100), failed(3000), sleep(env, 500).then(() => failed(100))]);
    expect(times).toEqual([100, 3000, 600]);
  }));

test('tryAcquire returns promptly while another process consumes the whole rate', () =>
  simulated(async (shared, env, { meters }) => {
    meters.consume = (_name, amount) => sleep(env, 20).then(() => ({ waitMs: 5 * amount }));
    const limit = shared.limit('x', { perSecond: 200, burst: 20 });
    const calls: Promise<number>[] = [];
    for (; calls.length < 600; await sleep(env, 5)) {
      const since = env.clock.monotonic();
      calls.push(limit.tryAcquire({ amount: 1 + (calls.length % 3) }).then(() => env.clock.monotonic() - since));
    }
    expect(Math.max(...(await Promise.all(calls)))).toBeLessThan(200);
  }));

test('no call waits through more than two slow failures', () =>
  simulated(async (shared, env, { meters }) => {
    meters.consume = () => sleep(env, 1000).then(() => Promise.reject(new EngineError('unavailable', 'away')));
    const limit = shared.limit('x', { perSecond: 50, burst: 5, onFailure: 'allow' });
    const since = env.clock.monotonic();
    await Promise.all(Array.from({ length: 100 }, () => limit.acquire()));
    expect(env.clock.monotonic() - since).toBe(2000);
    await expect(limit.acquire({ waitMaxMs: '5000' as never })).rejects.toThrow('waitMaxMs must be a number');
  }));

test('a thousand limits with waiters poll for a reset 100 times per second in total, and notice it', () =>
  simulated(async (shared, env, { meters }) => {
    const limits = Array.from({ length: 1000 }, (_, i) => shared.limit(`customer ${i}`, { ...HOUR, max: 1 }));
    await Promise.all(limits.map((limit) => limit.acquire()));
    const waiting = Promise.all(limits.map((limit) => limit.acquire()));
    const left = vi.spyOn(meters, 'left');
    await sleep(env, 30_000);
    expect(left.mock.calls.length).toBeLessThan(4000);
    const resetAt = env.clock.monotonic();
    for (const { name } of limits) await meters.reset(`${name}@1/${HOUR.windowMs}`);
    await waiting;
    expect(env.clock.monotonic() - resetAt).toBeLessThan(11_000);
  }));
