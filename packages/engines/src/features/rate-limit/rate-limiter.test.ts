import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import type { ConsumeResult } from '../../ports/backend.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { type Send, wrapRequests } from '../../runtime/intercept.ts';

test.each([
  { perSecond: 1, burst: 3 },
  { max: 3, windowMs: 10_000 },
])('a denial of a larger amount than the previous one reports its own wait: %o', (options) =>
  simulated(async (shared, env) => {
    const limit = shared.limit('x', options);
    for (const _ of [1, 2, 3]) await sleep(env, 100).then(() => limit.acquire());
    expect(await limit.tryAcquire()).toMatchObject({ taken: false });
    await sleep(env, (await limit.tryAcquire({ amount: 3 })).retryAfterMs);
    expect(await limit.tryAcquire({ amount: 3 })).toMatchObject({ taken: true });
  }),
);

describe('a limit', () => {
  test.each([1, 10])('admits a waiter for %d while another process consumes the whole rate', (amount) =>
    simulated(async (shared, env, backend) => {
      const rule = { perSecond: 50, burst: 10 };
      const { name, guarantees, leases, records, logs, meters } = backend;
      const consume: typeof meters.consume = async (...requests) => {
        const result = await meters.consume(...requests);
        await sleep(env, 2);
        return result;
      };
      const slow = wrapRequests(meters, (method, send) => (method === 'consume' ? (consume as Send) : send));
      const busy = new Coordinator({ name, guarantees, leases, records, logs, meters: slow }, env).limit('x', rule);
      let isServed = false;
      const others = [1, 2, 3].map(async () => {
        while (!isServed) await busy.acquire();
      });
      await sleep(env, 310);
      const before = env.clock.monotonic();
      await shared.limit('x', rule).acquire({ amount });
      expect(env.clock.monotonic() - before).toBeLessThan(2 * amount * 20 + 60);
      isServed = true;
      await Promise.all(others);
    }),
  );

  test.each([
    { max: 2, windowMs: 300_000 },
    { perSecond: 0.005, burst: 2 },
  ])('that was reset by another process admits and counts existing and new waiters (%o)', (rule) =>
    simulated(async (shared, env, backend) => {
      const limit = shared.limit('x', rule);
      await limit.acquire({ amount: 2 });
      const waiting = limit.acquire();
      await sleep(env, 5500);
      await new Coordinator(backend, env).limit('x', rule).reset();
      await limit.acquire({ waitMaxMs: 2000 });
      await waiting;
      expect(await limit.remaining()).toBe(0);
    }),
  );

  test.each([
    ['unreachable', () => Promise.reject(new EngineError('unavailable', 'away'))],
    ['silent', () => new Promise<number>(() => {})],
  ])('admits a waiter exactly on time although the backend is %s during the wait', (_how, left) =>
    simulated(async (shared, env, backend) => {
      const limit = shared.limit('x', { max: 1, windowMs: 10_500, onFailure: 'allow' });
      backend.meters.left = left;
      const since = env.clock.monotonic();
      for (const _ of [1, 2]) await limit.acquire();
      expect(env.clock.monotonic() - since).toBeCloseTo(10_500, -1);
    }),
  );

  test.each([
    { perSecond: 10, burst: 1 },
    { max: 1, windowMs: 100 },
  ])('admits waiters by priority, and then in arrival order (%o)', (rule) =>
    simulated(async (shared, env) => {
      const limit = shared.limit('x', rule);
      await limit.acquire();
      const since = env.clock.monotonic();
      const order: string[] = [];
      const waiting = [
        ['first', 0],
        ['low', -1],
        ['second', 0],
        ['high', 5],
      ] as const;
      const arrive = async ([name, priority]: (typeof waiting)[number], i: number): Promise<void> => {
        await sleep(env, 10 * i);
        await limit.acquire({ priority });
        order.push(`${name} ${Math.round((env.clock.monotonic() - since) / 100)}`);
      };
      await Promise.all(waiting.map(arrive));
      expect(order).toEqual(['high 1', 'first 2', 'second 3', 'low 4']);
    }),
  );

  test.each([{ waitMaxMs: 0 }, {}])(
    'immediately admits a higher priority ahead of a waiter for a larger amount (%o)',
    (options) =>
      simulated(async (shared, env) => {
        const limit = shared.limit('x', { max: 10, windowMs: 60_000 });
        await limit.acquire({ amount: 5 });
        const since = env.clock.monotonic();
        const large = limit.acquire({ amount: 10 });
        await sleep(env, 100);
        await limit.acquire({ ...options, priority: 1 });
        expect(env.clock.monotonic() - since).toBeLessThan(200);
        await large;
        expect(env.clock.monotonic() - since).toBeLessThan(61_000);
      }),
  );

  test.each([{ waitMaxMs: 60_000 }, {}])(
    'rejects a cancelled call immediately while the backend is silent, at any position in the queue (%o)',
    (options) =>
      simulated(async (shared, env, backend) => {
        const consume = backend.meters.consume.bind(backend.meters);
        const limit = shared.limit('x', { perSecond: 1, burst: 1 });
        const cancel = async (): Promise<number> => {
          const controller = new AbortController();
          const acquiring = limit.acquire({ ...options, signal: controller.signal });
          const from = env.clock.monotonic();
          void sleep(env, 300).then(() => controller.abort(new Error('enough')));
          await expect(acquiring).rejects.toThrow('enough');
          return env.clock.monotonic() - from;
        };
        backend.meters.consume = () => new Promise(() => {});
        expect(await cancel()).toBe(300);
        backend.meters.consume = consume;
        await sleep(env, 10_000);
        await limit.acquire();
        // This call sleeps for a second, and its next request gets no response.
        const first = limit.acquire().catch(() => {});
        await sleep(env, 900);
        backend.meters.consume = () => new Promise(() => {});
        expect(await cancel()).toBe(300);
        await first;
      }),
  );

  test('rejects immediately if the wait exceeds waitMaxMs, and at the deadline behind other waiters', () =>
    simulated(async (shared, env) => {
      const limit = shared.limit('x', { perSecond: 1, burst: 1 });
      await limit.acquire();
      const refusal = { code: 'rate-limited', retryable: true, outcome: 'not-applied' };
      await expect(limit.acquire({ waitMaxMs: 500 })).rejects.toMatchObject({ ...refusal, retryAfterMs: 1000 });
      const before = env.clock.monotonic();
      const others = [limit.acquire(), limit.acquire()];
      await expect(limit.acquire({ waitMaxMs: 1500 })).rejects.toMatchObject({ ...refusal, retryAfterMs: 500 });
      expect(env.clock.monotonic() - before).toBe(1500);
      await Promise.all(others);
      await limit.acquire({ waitMaxMs: 1500 });
      expect(env.clock.monotonic() - before).toBe(3000);
    }));

  test.each([
    { perSecond: 1 / 60, burst: 1 },
    { max: 1, windowMs: 60_000 },
  ])('of %o reports retryAfterMs behind a waiter of another RateLimiter object', (options) =>
    simulated(async (shared, env) => {
      await shared.limit('x', options).acquire();
      const next = shared.limit('x', options).acquire();
      await sleep(env, 1000);
      const refused = { code: 'rate-limited', retryAfterMs: 58_900 };
      await expect(shared.limit('x', options).acquire({ waitMaxMs: 100 })).rejects.toMatchObject(refused);
      await next;
    }),
  );

  test('follows onFailure while the backend is unreachable', () =>
    simulated(async (shared, env, backend) => {
      backend.meters.consume = async () => {
        throw new EngineError('unavailable', 'away');
      };
      const options = { perSecond: 1 };
      await expect(shared.limit('x', options).acquire()).rejects.toMatchObject({ code: 'unavailable' });
      const open = shared.limit('x', { ...options, onFailure: 'allow' });
      expect(await open.tryAcquire()).toEqual({ taken: true, retryAfterMs: 0 });
      await open.acquire();
      backend.meters.consume = () => new Promise(() => {});
      const before = env.clock.monotonic();
      await shared.limit('x', { ...options, onFailure: 'allow', timeoutMs: 100 }).acquire();
      expect(env.clock.monotonic() - before).toBe(100);
    }));

  test('that is exhausted sends no request until a call could be admitted', () =>
    simulated(async (shared, env, backend) => {
      let requests = 0;
      const consume = backend.meters.consume.bind(backend.meters);
      backend.meters.consume = (...parameters) => {
        requests += 1;
        return consume(...parameters);
      };
      const limit = shared.limit('x', { perSecond: 1, burst: 5 });
      await limit.acquire({ amount: 4 });
      for (let i = 0; i < 100; i++) expect((await limit.tryAcquire({ amount: 3 })).taken).toBe(false);
      expect(requests).toBe(2);
      // A smaller amount may still be available.
      expect((await limit.tryAcquire()).taken).toBe(true);
      await sleep(env, 2000);
      expect(await limit.tryAcquire({ amount: 3 })).toEqual({
        taken: false,
        retryAfterMs: 1000,
        remaining: 2,
        resetMs: 3000,
      });
      await sleep(env, 1000);
      expect((await limit.tryAcquire({ amount: 3 })).taken).toBe(true);
    }));

  test.each([
    { perSecond: 1, burst: 20 },
    { max: 20, windowMs: 20_000 },
  ])('of %o batches concurrent calls, and admits the earliest', (options) =>
    simulated(async (shared, env, backend) => {
      const requests: number[] = [];
      const { meters } = backend;
      for (const method of ['consume', 'consumeWithin'] as const) {
        const consume = meters[method]!.bind(meters) as (
          name: string,
          amount: number,
          limit: never,
        ) => Promise<ConsumeResult>;
        meters[method] = (name: string, amount: number, limit: object) => {
          requests.push(amount);
          return consume(name, amount, limit as never);
        };
      }
      const limit = shared.limit('x', options);
      const acquire = async (): Promise<boolean> => (await limit.tryAcquire()).taken;
      expect(await Promise.all(Array.from({ length: 15 }, acquire))).toEqual(Array(15).fill(true));
      expect(requests).toEqual([15]);
      // One call, and nine more while its request is in flight.
      const last = [acquire(), Promise.resolve().then(() => Promise.all(Array.from({ length: 9 }, acquire)))];
      expect((await Promise.all(last)).flat()).toEqual([...Array(5).fill(true), ...Array(5).fill(false)]);
      expect(requests.length).toBeLessThan(10);
      await sleep(env, 20_000);
      // No batch exceeds the capacity.
      requests.length = 0;
      expect((await Promise.all(Array.from({ length: 30 }, acquire))).filter(Boolean)).toHaveLength(20);
      expect(Math.max(...requests)).toBe(20);
    }),
  );

  test('is fully used by the waiters of one process despite the latency', () =>
    simulated(async (shared, env, backend) => {
      const consume = backend.meters.consume.bind(backend.meters);
      let requests = 0;
      backend.meters.consume = async (...parameters) => {
        requests += 1;
        await sleep(env, 1);
        const result = await consume(...parameters);
        await sleep(env, 1);
        return result;
      };
      const limit = shared.limit('x', { perSecond: 10_000, burst: 100 });
      const before = env.clock.monotonic();
      const calls: Promise<unknown>[] = [];
      for (; calls.length < 2100; await sleep(env, 1)) for (let i = 0; i < 15; i++) calls.push(limit.acquire());
      await Promise.all(calls);
      // 2,000 calls beyond the burst take 200 ms.
      const tookMs = env.clock.monotonic() - before;
      expect(tookMs).toBeGreaterThanOrEqual(200);
      expect(tookMs).toBeLessThan(300);
      expect(requests).toBeLessThan(200);
    }));

  test('fails all waiting calls when a request times out, and then sends a new one', () =>
    simulated(async (shared, env, backend) => {
      const consume = backend.meters.consume.bind(backend.meters);
      backend.meters.consume = () => new Promise(() => {});
      const limit = shared.limit('x', { perSecond: 1, timeoutMs: 100 });
      const before = env.clock.monotonic();
      const first = limit.tryAcquire();
      first.catch(() => {});
      await sleep(env, 50);
      await expect(limit.tryAcquire()).rejects.toMatchObject({ code: 'timed-out' });
      await expect(first).rejects.toMatchObject({ code: 'timed-out' });
      expect(env.clock.monotonic() - before).toBe(100);
      backend.meters.consume = consume;
      expect((await limit.tryAcquire()).taken).toBe(true);
    }));

  test('counts new parameters separately, and keeps the usage of the earlier ones', () =>
    simulated(async (shared, env, backend) => {
      await shared.limit('x', { perSecond: 1, burst: 10 }).acquire({ amount: 10 });
      const faster = new Coordinator(backend, env).limit('x', { perSecond: 100, burst: 10 });
      expect(await faster.tryAcquire({ amount: 10 })).toMatchObject({ taken: true });
      const slower = new Coordinator(backend, env).limit('x', { perSecond: 1, burst: 10 });
      expect(await slower.tryAcquire()).toMatchObject({ taken: false, retryAfterMs: 1000 });
    }));

  test.each([
    [{}, 'a limit needs either perSecond, or both max and windowMs'],
    [{ perSecond: 1, max: 1, windowMs: 1 }, 'a limit needs either perSecond, or both max and windowMs'],
    [{ max: 100 }, 'a limit needs either perSecond, or both max and windowMs'],
    [{ perSecond: 0 }, 'perSecond must be a number > 0, not 0'],
    [{ max: 1.5, windowMs: 1 }, 'max must be an integer from 1 to 100000000000000, not 1.5'],
    [
      { max: 1, windowMs: 1, burst: 1 },
      'burst applies only to perSecond: with max, the whole quota can be used at once',
    ],
    [{ perSecond: 1, onFailure: 'open' as never }, "onFailure must be 'reject' or 'allow', not 'open'"],
  ])('with the options %o is rejected with an explanation', (options, message) =>
    simulated(async (shared) => expect(() => shared.limit('x', options)).toThrow(message)),
  );
});
