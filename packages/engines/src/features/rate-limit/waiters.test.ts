/** The order in which calls are admitted, and the throughput while they cancel. */
import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('a rate is fully used, and not exceeded, by an excess of calls that cancel after a second', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('bank', { perSecond: 10, burst: 1 });
    const passed: number[] = [];
    for (let i = 0; i < 500; i++) {
      const controller = new AbortController();
      void sleep(env, 1003).then(() => controller.abort());
      limit.acquire(controller).then(
        () => passed.push(env.clock.monotonic()),
        () => {},
      );
      await sleep(env, 20);
    }
    expect(passed.length).toBeGreaterThan(95);
    expect(Math.min(...passed.slice(1).map((at, i) => at - passed[i]!))).toBeGreaterThan(99);
  }));

test.each([
  ['want different amounts', (i: number) => 100 + ((i * 137) % 301), 40, 1003],
  ['cancel before their tokens are refilled', () => 250, 100, 110],
])(
  'a rate is fully used by calls that cancel, have their own RateLimiter objects, and %s',
  (_what, amountOf, everyMs, cancelAfterMs) =>
    simulated(async (shared, env) => {
      let served = 0;
      for (let i = 0; i < 20_000 / everyMs; i++) {
        const [controller, amount] = [new AbortController(), amountOf(i)];
        void sleep(env, cancelAfterMs).then(() => controller.abort());
        const taken = shared
          .limit('model', { perSecond: 1000, burst: 400 })
          .acquire({ amount, signal: controller.signal });
        taken.then(
          () => (served += amount),
          () => {},
        );
        await sleep(env, everyMs);
      }
      expect(served).toBeGreaterThan(18_000);
      expect(served).toBeLessThanOrEqual(20_400);
    }),
);

test.each([0, 8])('calls in quick succession are admitted in order, with a latency of %i ms', (latencyMs) =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consume.bind(meters);
    if (latencyMs > 0) meters.consume = (...all) => consume(...all).finally(() => sleep(env, latencyMs));
    const limit = shared.limit('mail', { perSecond: 200, burst: 1 });
    const [order, calls] = [[] as number[], [] as Promise<unknown>[]];
    for (let i = 0; i < 40; i++) {
      calls.push(limit.run(() => order.push(i)));
      await (latencyMs > 0 ? sleep(env, 1) : undefined);
    }
    await Promise.all(calls);
    expect(order).toEqual([...calls.keys()]);
  }),
);

test.each([{ perSecond: 1 }, { max: 1, windowMs: 1000 }])(
  'calls with and without a signal keep their order: %j',
  (rule) =>
    simulated(async (shared) => {
      const limit = shared.limit('mail', rule);
      const { signal } = new AbortController();
      const order: number[] = [];
      await Promise.all([0, 1, 2, 3, 4, 5].map((i) => limit.run(() => order.push(i), i % 2 === 1 ? { signal } : {})));
      expect(order).toEqual([0, 1, 2, 3, 4, 5]);
    }),
);

test('priority, waitMaxMs and tryAcquire work behind a backlog caused by latency', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consume.bind(meters);
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 15));
    const limit = shared.limit('mail', { perSecond: 100, burst: 1 });
    let passed = 0;
    const backlog = Promise.all(Array.from({ length: 200 }, () => limit.run(() => passed++)));
    await sleep(env, 1);
    const bounded = limit.acquire({ waitMaxMs: 100 }).catch(({ code }) => code);
    const after = await Promise.all(
      [limit.tryAcquire(), limit.acquire({ priority: 9 }), bounded].map((call) => call.then(() => passed)),
    );
    expect(Math.max(...after)).toBeLessThan(10);
    expect(await bounded).toBe('rate-limited');
    await backlog;
  }));

test('every non-waiting call beyond a quota gets the time until the next window', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin.bind(meters);
    meters.consumeWithin = (...all) => consume(...all).finally(() => sleep(env, 15));
    const limit = shared.limit('mail', { max: 10, windowMs: 60_000 });
    const calls = Array.from({ length: 100 }, (_, i) =>
      i % 2 === 0 ? limit.tryAcquire() : limit.acquire({ waitMaxMs: 0 }).catch((error) => error),
    );
    const beyond = (await Promise.all(calls)).slice(10);
    expect(Math.min(...beyond.map(({ retryAfterMs }) => retryAfterMs))).toBeGreaterThan(59_000);
  }));

test('calls of one batch resume in order, with and without a signal', () =>
  simulated(async (shared) => {
    const limit = shared.limit('mail', { perSecond: 10 });
    const { signal } = new AbortController();
    const order: number[] = [];
    await Promise.all([{ signal }, {}].map((options, i) => limit.run(() => order.push(i), options)));
    expect(order).toEqual([0, 1]);
  }));

test('no call overtakes an earlier one of the same or a smaller amount while the limit refills', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin.bind(meters);
    meters.consumeWithin = (...all) => consume(...all).finally(() => sleep(env, 3));
    const limit = shared.limit('mail', { max: 10, windowMs: 20 });
    const amounts = Array.from({ length: 100 }, (_, i) => 1 + ((i * 7) % 9));
    const order: number[] = [];
    await Promise.all(amounts.map((amount, i) => limit.run(() => order.push(i), { amount })));
    const isPassed = (i: number, at: number) => order.slice(0, at).some((j) => j > i && amounts[j]! >= amounts[i]!);
    expect(order.filter(isPassed)).toEqual([]);
  }));

test('the denial of a non-waiting call does not reorder the waiters', () =>
  simulated(async (shared) => {
    const limit = shared.limit('mail', { perSecond: 4 });
    await limit.acquire({ amount: 4 });
    const order: number[] = [];
    const calls = [{ amount: 4, waitMaxMs: 0 }, { amount: 1 }, { amount: 4 }];
    await Promise.allSettled(calls.map((options, i) => limit.run(() => order.push(i), options)));
    expect(order).toEqual([1, 2]);
  }));

test.each([
  [{ perSecond: 2000 }, 1, 6000],
  [{ max: 100, windowMs: 60_000 }, 5, 100],
  [{ max: 1000, windowMs: 60_000 }, 400, 1000],
])('in a flood, %j decides tryAcquire within a few round trips, with amounts up to %i', (rule, most, passedMax) =>
  simulated(async (shared, env, { meters }) => {
    const [consume, within] = [meters.consume.bind(meters), meters.consumeWithin.bind(meters)];
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 2));
    meters.consumeWithin = (...all) => within(...all).finally(() => sleep(env, 2));
    const limit = shared.limit('door', rule);
    const calls: Promise<number>[] = [];
    let passed = 0;
    for (let i = 0; i < 12_000; i++) {
      const since = env.clock.monotonic();
      calls.push(
        limit.tryAcquire({ amount: 1 + ((i * 7) % most) }).then(({ taken }) => {
          passed += Number(taken);
          return env.clock.monotonic() - since;
        }),
      );
      if (i % 6 === 0) await sleep(env, 1);
    }
    expect(Math.max(...(await Promise.all(calls)))).toBeLessThan(200);
    expect(passed).toBeLessThanOrEqual(passedMax * 1.1);
  }),
);

test('one timeout ends the wait of the whole queue', () =>
  simulated(async (shared, env, { meters }) => {
    const limit = shared.limit('mail', { perSecond: 1, onFailure: 'allow' });
    const calls = Array.from({ length: 20 }, () => limit.acquire());
    await sleep(env, 100);
    meters.consume = () => new Promise(() => {});
    const since = env.clock.monotonic();
    await Promise.all(calls);
    expect(env.clock.monotonic() - since).toBeLessThan(7000);
  }));

test('a call with a remembered denial does not overtake one whose request is in flight', () =>
  simulated(async (shared) => {
    const limit = shared.limit('mail', { perSecond: 2 });
    await limit.acquire({ amount: 2 });
    await limit.tryAcquire({ amount: 2 });
    const order: number[] = [];
    await Promise.all([1, 2].map((amount) => limit.run(() => order.push(amount), { amount })));
    expect(order).toEqual([1, 2]);
  }));

test.each([
  { perSecond: 10, burst: 1 },
  { max: 1, windowMs: 100 },
])('%j is fully used by calls that cancel, despite high latency', (rule) =>
  simulated(async (shared, env, { meters }) => {
    const [consume, within] = [meters.consume.bind(meters), meters.consumeWithin.bind(meters)];
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 20));
    meters.consumeWithin = (...all) => within(...all).finally(() => sleep(env, 20));
    const limit = shared.limit('bank', rule);
    let passed = 0;
    for (let i = 0; i < 1000; i++) {
      const controller = new AbortController();
      void sleep(env, 503).then(() => controller.abort());
      limit.run(() => passed++, controller).catch(() => {});
      await sleep(env, 10);
    }
    expect(passed).toBeGreaterThan(70);
  }),
);

test('tryAcquire returns promptly behind thousands of waiters that consume the refill', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consume.bind(meters);
    meters.consume = (...all) => consume(...all).finally(() => sleep(env, 2));
    const limit = shared.limit('mail', { perSecond: 2000 });
    let passed = 0;
    const backlog = Promise.all(Array.from({ length: 8000 }, () => limit.run(() => passed++)));
    await limit.tryAcquire();
    expect(passed).toBeLessThan(3000);
    await backlog;
  }));

test('the timeout of a tryAcquire does not fail sleeping waiters', () =>
  simulated(async (shared, env, { meters }) => {
    const limit = shared.limit('mail', { max: 1, windowMs: 60_000 });
    const calls = Promise.all([limit.acquire(), limit.acquire(), limit.acquire()]);
    await sleep(env, 2000);
    vi.spyOn(meters, 'consumeWithin').mockReturnValueOnce(new Promise(() => {}));
    await expect(limit.tryAcquire()).rejects.toMatchObject({ code: 'timed-out' });
    await expect(calls).resolves.toHaveLength(3);
  }));
