import { World } from '@quorate/sim/world';
import { describe, expect, test } from 'vitest';
import { MemoryBackend } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import type { ConsumeResult, RateLimitStore } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { limitFetch } from './limit-fetch.ts';

type Work = (shared: Coordinator, env: EngineEnv, engine: MemoryBackend) => Promise<void>;

async function simulated(work: Work): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const run = node.call(async (env) => {
    const engine = new MemoryBackend(env);
    await work(new Coordinator(engine, env), env, engine);
  });
  await world.settle(run, 600_000);
}

test.each([
  { perSecond: 1, burst: 3 },
  { max: 3, windowMs: 10_000 },
])('who is refused more than another was is told his own time: %o', (options) =>
  simulated(async (shared, env) => {
    const limit = shared.limit('x', options);
    for (const _ of [1, 2, 3]) await sleep(env, 100).then(() => limit.acquire());
    expect(await limit.tryAcquire()).toMatchObject({ taken: false });
    await sleep(env, (await limit.tryAcquire({ amount: 3 })).retryAfterMs);
    expect(await limit.tryAcquire({ amount: 3 })).toMatchObject({ taken: true });
  }),
);

describe('a quota whose engine takes 1.2 s to count', () => {
  const slow = (work: (shared: Coordinator, env: EngineEnv) => Promise<void>): Promise<void> =>
    simulated((shared, env, { meters }) => {
      const consumeWithin = meters.consumeWithin!.bind(meters);
      meters.consumeWithin = (...asked) =>
        consumeWithin(...asked).then((spent) => sleep(env, spent.waitMs === 0 ? 1200 : 0).then(() => spent));
      return work(shared, env);
    });

  test('counts a call once when its window is a day', () =>
    slow(async (shared) => {
      const limit = shared.limit('x', { max: 100, windowMs: 86_400_000 });
      expect([await limit.tryAcquire({ amount: 60 }), await limit.remaining()]).toMatchObject([{ taken: true }, 40]);
    }));

  test('lets each customer pass, from the second on', () =>
    slow(async (shared) => {
      const taken: boolean[] = [];
      for (const name of 'abcd')
        taken.push((await shared.limit(name, { max: 1, windowMs: 60_000 }).tryAcquire()).taken);
      expect(taken).toEqual([false, true, true, true]);
    }));

  test('lets one pass in each window, from the second on', () =>
    slow(async (shared, env) => {
      const limit = shared.limit('x', { max: 1, windowMs: 3000 });
      const times = [env.clock.monotonic()];
      for (const _ of [1, 2, 3]) await limit.acquire().then(() => times.push(env.clock.monotonic()));
      for (const i of [1, 2, 3]) {
        expect(times[i]! - times[i - 1]!).toBeGreaterThanOrEqual(3000);
        expect(times[i]! - times[i - 1]!).toBeLessThan(9000);
      }
    }));
});

test('a quota is not late for the statements before the one that counts', () =>
  simulated(async (shared, env, engine) => {
    const meters: RateLimitStore = engine.meters;
    const consumeWithin = meters.consumeWithin!.bind(meters);
    meters.consumeWithin = async (name, amount, quota, again) => {
      await sleep(env, 1200);
      again?.();
      return consumeWithin(name, amount, quota);
    };
    expect(await shared.limit('x', { max: 1, windowMs: 60_000 }).tryAcquire()).toMatchObject({ taken: true });
  }));

describe('a limit', () => {
  test.each([1, 10])('serves who waits for %d while another process takes all that comes', (amount) =>
    simulated(async (shared, env, engine) => {
      const rule = { perSecond: 50, burst: 10 };
      const { name, guarantees, leases, records, logs, meters } = engine;
      const consume: typeof meters.consume = async (...asked) => {
        const spent = await meters.consume(...asked);
        await sleep(env, 2);
        return spent;
      };
      const busy = new Coordinator({ name, guarantees, leases, records, logs, meters: { consume } }, env).limit(
        'x',
        rule,
      );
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
  ])('that was reset elsewhere serves who waits and who comes behind them, and counts both (%o)', (rule) =>
    simulated(async (shared, env, engine) => {
      const limit = shared.limit('x', rule);
      await limit.acquire({ amount: 2 });
      const waiting = limit.acquire();
      await sleep(env, 5500);
      await new Coordinator(engine, env).limit('x', rule).reset();
      await limit.acquire({ waitMaxMs: 2000 });
      await waiting;
      expect(await limit.remaining()).toBe(0);
    }),
  );

  test.each([
    ['away', () => Promise.reject(new EngineError('unavailable', 'away'))],
    ['silent', () => new Promise<number>(() => {})],
  ])('serves who waits at its time, neither sooner nor later, though the engine is %s meanwhile', (_how, left) =>
    simulated(async (shared, env, engine) => {
      const limit = shared.limit('x', { max: 1, windowMs: 10_500, onFailure: 'allow' });
      engine.meters.left = left;
      const since = env.clock.monotonic();
      for (const _ of [1, 2]) await limit.acquire();
      expect(env.clock.monotonic() - since).toBeCloseTo(10_500, -1);
    }),
  );

  test.each([
    { perSecond: 10, burst: 1 },
    { max: 1, windowMs: 100 },
  ])('serves who waits by priority, and in turn among equals (%o)', (rule) =>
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
      const come = async ([name, priority]: (typeof waiting)[number], i: number): Promise<void> => {
        await sleep(env, 10 * i);
        await limit.acquire({ priority });
        order.push(`${name} ${Math.round((env.clock.monotonic() - since) / 100)}`);
      };
      await Promise.all(waiting.map(come));
      expect(order).toEqual(['high 1', 'first 2', 'second 3', 'low 4']);
    }),
  );

  test.each([{ waitMaxMs: 0 }, {}])(
    'gives what is there at once to who has priority over one who needs more (%o)',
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
    'lets who gives up go at once, however silent the engine is, first or behind others (%o)',
    (options) =>
      simulated(async (shared, env, engine) => {
        const consume = engine.meters.consume.bind(engine.meters);
        const limit = shared.limit('x', { perSecond: 1, burst: 1 });
        const give = async (): Promise<number> => {
          const controller = new AbortController();
          const taking = limit.acquire({ ...options, signal: controller.signal });
          const from = env.clock.monotonic();
          void sleep(env, 300).then(() => controller.abort(new Error('enough')));
          await expect(taking).rejects.toThrow('enough');
          return env.clock.monotonic() - from;
        };
        engine.meters.consume = () => new Promise(() => {});
        expect(await give()).toBe(300);
        engine.meters.consume = consume;
        await sleep(env, 10_000);
        await limit.acquire();
        // It was told to wait for a second, and nobody answers then.
        const first = limit.acquire().catch(() => {});
        await sleep(env, 900);
        engine.meters.consume = () => new Promise(() => {});
        expect(await give()).toBe(300);
        await first;
      }),
  );

  test('tells who may not wait so long at once, and who waits behind others when the time is up', () =>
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
  ])('of %o says when to ask again also to who stands behind others, whoever made the limit', (options) =>
    simulated(async (shared, env) => {
      await shared.limit('x', options).acquire();
      const next = shared.limit('x', options).acquire();
      await sleep(env, 1000);
      const refused = { code: 'rate-limited', retryAfterMs: 58_900 };
      await expect(shared.limit('x', options).acquire({ waitMaxMs: 100 })).rejects.toMatchObject(refused);
      await next;
    }),
  );

  test('whose engine is away lets nobody pass, or everybody, as it was told', () =>
    simulated(async (shared, env, engine) => {
      engine.meters.consume = async () => {
        throw new EngineError('unavailable', 'away');
      };
      const options = { perSecond: 1 };
      await expect(shared.limit('x', options).acquire()).rejects.toMatchObject({ code: 'unavailable' });
      const open = shared.limit('x', { ...options, onFailure: 'allow' });
      expect(await open.tryAcquire()).toEqual({ taken: true, retryAfterMs: 0 });
      await open.acquire();
      engine.meters.consume = () => new Promise(() => {});
      const before = env.clock.monotonic();
      await shared.limit('x', { ...options, onFailure: 'allow', timeoutMs: 100 }).acquire();
      expect(env.clock.monotonic() - before).toBe(100);
    }));

  test('that is reached is not asked for again before it can let anybody pass', () =>
    simulated(async (shared, env, engine) => {
      let asked = 0;
      const consume = engine.meters.consume.bind(engine.meters);
      engine.meters.consume = (...parameters) => {
        asked += 1;
        return consume(...parameters);
      };
      const limit = shared.limit('x', { perSecond: 1, burst: 5 });
      await limit.acquire({ amount: 4 });
      for (let i = 0; i < 100; i++) expect((await limit.tryAcquire({ amount: 3 })).taken).toBe(false);
      expect(asked).toBe(2);
      // There may be enough for who wants less.
      expect((await limit.tryAcquire()).taken).toBe(true);
      await sleep(env, 2000);
      expect(await limit.tryAcquire({ amount: 3 })).toEqual({ taken: false, retryAfterMs: 1000, remaining: 2, resetMs: 3000 });
      await sleep(env, 1000);
      expect((await limit.tryAcquire({ amount: 3 })).taken).toBe(true);
    }));

  test.each([
    { perSecond: 1, burst: 20 },
    { max: 20, windowMs: 20_000 },
  ])('of %o is asked a few times by many who come at once, and lets in those who came first', (options) =>
    simulated(async (shared, env, engine) => {
      const asked: number[] = [];
      const { meters } = engine;
      for (const method of ['consume', 'consumeWithin'] as const) {
        const consume = meters[method]!.bind(meters) as (
          name: string,
          amount: number,
          limit: never,
        ) => Promise<ConsumeResult>;
        meters[method] = (name: string, amount: number, limit: object) => {
          asked.push(amount);
          return consume(name, amount, limit as never);
        };
      }
      const limit = shared.limit('x', options);
      const acquire = async (): Promise<boolean> => (await limit.tryAcquire()).taken;
      expect(await Promise.all(Array.from({ length: 15 }, acquire))).toEqual(Array(15).fill(true));
      expect(asked).toEqual([15]);
      // Who comes alone, and who comes while it is under way.
      const last = [acquire(), Promise.resolve().then(() => Promise.all(Array.from({ length: 9 }, acquire)))];
      expect((await Promise.all(last)).flat()).toEqual([...Array(5).fill(true), ...Array(5).fill(false)]);
      expect(asked.length).toBeLessThan(10);
      await sleep(env, 20_000);
      // No more than there can be at once.
      asked.length = 0;
      expect((await Promise.all(Array.from({ length: 30 }, acquire))).filter(Boolean)).toHaveLength(20);
      expect(Math.max(...asked)).toBe(20);
    }),
  );

  test('is used up by those who wait in one process, however far away the engine is', () =>
    simulated(async (shared, env, engine) => {
      const consume = engine.meters.consume.bind(engine.meters);
      let asked = 0;
      engine.meters.consume = async (...parameters) => {
        asked += 1;
        await sleep(env, 1);
        const spent = await consume(...parameters);
        await sleep(env, 1);
        return spent;
      };
      const limit = shared.limit('x', { perSecond: 10_000, burst: 100 });
      const before = env.clock.monotonic();
      const calls: Promise<unknown>[] = [];
      for (; calls.length < 2100; await sleep(env, 1)) for (let i = 0; i < 15; i++) calls.push(limit.acquire());
      await Promise.all(calls);
      // 2000 beyond the burst.
      const tookMs = env.clock.monotonic() - before;
      expect(tookMs).toBeGreaterThanOrEqual(200);
      expect(tookMs).toBeLessThan(300);
      expect(asked).toBeLessThan(200);
    }));

  test('answers all who wait for a silent engine when the first of them has waited long enough, and then asks again', () =>
    simulated(async (shared, env, engine) => {
      const consume = engine.meters.consume.bind(engine.meters);
      engine.meters.consume = () => new Promise(() => {});
      const limit = shared.limit('x', { perSecond: 1, timeoutMs: 100 });
      const before = env.clock.monotonic();
      const first = limit.tryAcquire();
      first.catch(() => {});
      await sleep(env, 50);
      await expect(limit.tryAcquire()).rejects.toMatchObject({ code: 'timed-out' });
      await expect(first).rejects.toMatchObject({ code: 'timed-out' });
      expect(env.clock.monotonic() - before).toBe(100);
      engine.meters.consume = consume;
      expect((await limit.tryAcquire()).taken).toBe(true);
    }));

  test('that has changed holds from then on, and keeps what was spent', () =>
    simulated(async (shared) => {
      await shared.limit('x', { perSecond: 1, burst: 10 }).acquire({ amount: 10 });
      const faster = shared.limit('x', { perSecond: 100, burst: 10 });
      expect(await faster.tryAcquire()).toMatchObject({ taken: false, retryAfterMs: 10 });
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
  ])('of %o is refused with the reason', (options, message) =>
    simulated(async (shared) => expect(() => shared.limit('x', options)).toThrow(message)),
  );
});

describe('a fetch under a limit', () => {
  test('sends each request when it is its turn, and none whose signal has aborted', () =>
    simulated(async (shared, env) => {
      const sent: [string, number][] = [];
      const start = env.clock.monotonic();
      const bank = limitFetch(
        async (path: string, _init?: { signal?: AbortSignal }) => sent.push([path, env.clock.monotonic() - start]),
        shared.limit('bank', { max: 2, windowMs: 60_000 }),
      );
      const controller = new AbortController();
      const asked = [bank('/a'), bank('/b'), bank('/c', { signal: controller.signal }), bank('/d')];
      controller.abort(new Error('enough'));
      const ends = await Promise.allSettled(asked);
      expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled']);
      expect(sent).toEqual([
        ['/a', 0],
        ['/b', 0],
        ['/d', 60_000],
      ]);
    }));
});
