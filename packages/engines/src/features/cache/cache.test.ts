import type { Env } from '@quorate/env';
import { WallTime } from '@quorate/patterns/base';
import { seedsOfTier } from '@quorate-private/tools/seeds';
import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { MemoryBackend, memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withInstances } from './instances.fixture.ts';
import { cacheInTrouble } from './stampede.fixture.ts';

describe('a cache', () => {
  test('serves a fresh value immediately that it first read before the lease had its full duration', () =>
    withInstances(0, async (env) => {
      const backend = new MemoryBackend(env);
      const renew = backend.leases.renew.bind(backend.leases);
      backend.leases.renew = (...lease) => sleep(env, 100).then(() => renew(...lease));
      const [a, b] = [1, 2].map((n) => new Coordinator(backend, env).cache('c', () => n, { freshMs: 18_000 }));
      await Promise.all([a!.get('a'), sleep(env, 50).then(() => b!.get('a'))]);
      await sleep(env, 11_000);
      const askedAt = env.clock.monotonic();
      expect([await b!.get('a'), env.clock.monotonic() - askedAt < 100]).toEqual([1, true]);
    }));

  test("reloads a value that was stored while the server's clock was ahead", () =>
    withInstances(0, async (env) => {
      let aheadMs = 3_600_000;
      const [wall, monotonic] = [() => env.clock.wall() + aheadMs, () => env.clock.monotonic() + aheadMs];
      const backend = new MemoryBackend({ ...env, clock: { wall, monotonic } as Env['clock'] });
      const get = (value: string) => new Coordinator(backend, env).cache('c', () => value, { freshMs: 500 }).get('a');
      expect(await get('old')).toBe('old');
      await sleep(env, 100);
      aheadMs = 0;
      expect([await get('new'), await get('newer')]).toEqual(['new', 'new']);
    }));

  test("refreshes in the background outside the caller's lock, but refuses a load that would wait for its caller", () =>
    withInstances(1, async (env, { shared }) => {
      const lock = shared.lock('k');
      let loads = 0;
      const cache = shared.cache('c', () => lock.run(() => ++loads), { freshMs: 1000, staleMs: 60_000 });
      await cache.get('a');
      await sleep(env, 2000);
      await lock.run(async () => {
        expect(await cache.get('a')).toBe(1);
        await expect(cache.get('b')).rejects.toThrow('already holds the lock');
        await sleep(env, 500);
      });
      await sleep(env, 800);
      expect(loads).toBe(2);
    }));

  test('serves no value older than its own freshMs, even if that was longer when the value was loaded', () =>
    withInstances(2, async (env, before, after) => {
      let count = 0;
      await before.shared.cache('rates', () => ++count, { freshMs: 86_400_000 }).get('EUR');
      const rates = after.shared.cache('rates', () => ++count, { freshMs: 1000 });
      await sleep(env, 700);
      expect(await rates.get('EUR')).toBe(1);
      await sleep(env, 400);
      expect(await rates.get('EUR')).toBe(2);
    }));

  test('keeps a value fresh for all instances if the connection breaks once while the lease is extended', () =>
    withInstances(0, async (env) => {
      const backend = new MemoryBackend(env);
      const { leases } = backend;
      const renew = leases.renew.bind(leases);
      leases.renew = () => {
        leases.renew = renew;
        return Promise.reject(new EngineError('unavailable', 'the connection broke'));
      };
      let loads = 0;
      const get = () => new Coordinator(backend, env).cache('x', () => ++loads, { freshMs: 60_000 }).get('a');
      await get();
      await sleep(env, 30_000);
      expect([await get(), await sleep(env, 100), loads]).toEqual([1, undefined, 1]);
    }));

  test('aborts its load at close, and a waiting instance takes over immediately', () =>
    withInstances(2, async (env, leaving, staying) => {
      const errors: unknown[] = [];
      const options = { freshMs: 1000, onError: (_key: string, error: unknown) => void errors.push(error) };
      const untilTold = (_key: string, { signal }: { signal: AbortSignal }): Promise<string> =>
        new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
      const cutOff = Promise.allSettled([leaving.shared.cache('rates', untilTold, options).get('EUR')]);
      await sleep(env, 100);
      const waiting = staying.shared.cache('rates', () => 'fetched', options).get('EUR');
      await sleep(env, 100);
      const closedAt = env.clock.monotonic();
      await leaving.shared.close();
      expect(await cutOff).toMatchObject([{ reason: { code: 'closed' } }]);
      expect(await waiting).toBe('fetched');
      expect(env.clock.monotonic() - closedAt).toBeLessThan(300);
      expect(errors).toEqual([]);
    }));

  test('does not make others wait for a load that starts after close', () =>
    withInstances(2, async (env, leaving, staying) => {
      const options = { freshMs: 1000 };
      void Promise.allSettled([leaving.shared.cache('rates', () => sleep(env, 20_000), options).get('EUR')]);
      await leaving.shared.close();
      await sleep(env, 100);
      const askedAt = env.clock.monotonic();
      expect(await staying.shared.cache('rates', () => 'fetched', options).get('EUR')).toBe('fetched');
      expect(env.clock.monotonic() - askedAt).toBeLessThan(300);
    }));

  test('still serves work that is finishing after close', () =>
    withInstances(1, async (env, { shared }) => {
      const load = (_key: string, { signal }: { signal: AbortSignal }) => sleep(env, 500).then(() => signal.aborted);
      const cache = shared.cache('told', load, { freshMs: 1000 });
      const before = cache.get('before');
      await sleep(env, 100);
      await shared.close();
      expect([await before, await cache.get('after')]).toEqual([true, false]);
    }));

  test('is filled once for all instances, and refreshed by one while all serve the stale value', () =>
    withInstances(5, async (env, ...instances) => {
      let loads = 0;
      const load = async (key: string): Promise<string> => {
        loads += 1;
        const value = `${key}${loads}`;
        await sleep(env, 1000);
        return value;
      };
      const caches = instances.map(({ shared }) => shared.cache('rates', load, { freshMs: 10_000, staleMs: 10_000 }));
      const all = async (): Promise<string[]> => {
        const asked = [...caches, ...caches].map((cache) => cache.get('EUR'));
        return [...new Set(await Promise.all(asked))];
      };
      const startedAt = env.clock.monotonic();
      expect([await all(), loads]).toEqual([['EUR1'], 1]);
      await sleep(env, 8000);
      expect([await all(), loads]).toEqual([['EUR1'], 1]);
      await sleep(env, 4000);
      const before = env.clock.monotonic();
      expect([await all(), env.clock.monotonic()]).toEqual([['EUR1'], before]);
      await sleep(env, 1500);
      expect([await all(), loads]).toEqual([['EUR2'], 2]);
      expect(before - startedAt).toBeGreaterThan(12_000);
    }));

  test('shares a value that is fresh for longer than a lease can last, as on Consul', () =>
    withInstances(1, async (env, { shared }) => {
      const { leases } = shared.backend;
      Object.assign(leases, { isTimeFixed: true });
      leases.renew = () => Promise.reject(new EngineError('unsupported', 'its time is fixed'));
      let loads = 0;
      const get = () => shared.cache('x', null, { freshMs: 7 * 86_400_000 }).get('a', { load: () => ++loads });
      const values = [await get(), await get()];
      await sleep(env, 1000);
      expect([values, loads]).toEqual([[1, 1], 1]);
    }));

  test('loads once if leases have a fixed duration shorter than the load, and holds no lease afterwards', () =>
    withInstances(1, async (env, { shared }) => {
      Object.assign(shared.backend.leases, { isTimeFixed: true });
      let loads = 0;
      const load = (): Promise<number> => sleep(env, 45_000).then(() => ++loads);
      const get = () => shared.cache('x', load, { freshMs: 600_000, loadMs: 60_000 }).get('a');
      expect(await Promise.all([get(), get(), get()])).toEqual([1, 1, 1]);
      await sleep(env, 500_000);
      expect([await get(), await shared.backend.leases.held('')]).toEqual([1, []]);
      await sleep(env, 101_000);
      expect(await get()).toBe(2);
    }));

  test('does not make others wait for a value that could not be stored', () =>
    withInstances(1, async (env, { shared }) => {
      const { records } = shared.backend;
      const put = records.put.bind(records);
      records.put = () => {
        records.put = put;
        return Promise.reject(new EngineError('unavailable', 'the connection broke'));
      };
      const { leases } = shared.backend;
      const [release, backAt] = [leases.release.bind(leases), env.clock.monotonic() + 100];
      leases.release = (name, attempt) =>
        env.clock.monotonic() < backAt
          ? Promise.reject(new EngineError('unavailable', 'unreachable'))
          : release(name, attempt);
      const get = () => shared.cache('x', String, { freshMs: 60_000 }).get('a');
      await get();
      const since = env.clock.monotonic();
      await get();
      expect(env.clock.monotonic() - since).toBeLessThan(500);
    }));

  test('serves every caller even if the key is invalidated faster than it can be loaded', () =>
    withInstances(10, async (env, ...instances) => {
      const load = (): Promise<number> => sleep(env, 3000).then(() => 1);
      const caches = instances.map(({ shared }) => shared.cache('x', load, { freshMs: 60_000 }));
      const other = instances[0]!.shared.cache('x', load, { freshMs: 60_000 });
      const values = Promise.all(caches.map((cache) => cache.get('a')));
      for (let left = 15; left > 0; left--) await sleep(env, 2000).then(() => other.invalidate('a'));
      expect(await values).toEqual(Array(10).fill(1));
    }));

  test('blames a timeout on the loader, not on the backend', () =>
    withInstances(1, async (_env, { shared }) => {
      const cache = shared.cache('x', () => new Promise(() => {}), { freshMs: 1000, loadMs: 200 });
      await expect(cache.get('a')).rejects.toThrow('no response within 200 ms: the loader exceeded loadMs');
    }));

  test('measures freshness correctly on an instance with a wrong clock', () =>
    withInstances(1, async (env, { shared }) => {
      let loads = 0;
      const load = async (): Promise<number> => ++loads;
      const at = (aheadMs: number) => {
        const clock = { monotonic: () => env.clock.monotonic(), wall: () => WallTime.of(env.clock.wall() + aheadMs) };
        return new Coordinator(shared.backend, { ...env, clock }).cache('x', load, { freshMs: 1000 });
      };
      const [right, slow, fast] = [at(0), at(-3_600_000), at(3_600_000)];
      expect(await right.get('a')).toBe(1);
      await sleep(env, 900);
      expect([await slow.get('a'), await fast.get('a')]).toEqual([1, 1]);
      await sleep(env, 200);
      expect(await slow.get('a')).toBe(2);
    }));

  test('serves the stale value on a new instance while another refreshes it', () =>
    withInstances(2, async (env, first, second) => {
      const load = async (): Promise<number> => {
        await sleep(env, 500);
        return env.clock.monotonic();
      };
      const options = { freshMs: 1000, staleMs: 60_000 };
      const old = await first!.shared.cache('a', load, options).get('x');
      await sleep(env, 5000);
      const before = env.clock.monotonic();
      expect(await second!.shared.cache('a', load, options).get('x')).toBe(old);
      expect(env.clock.monotonic()).toBe(before);
    }));

  test('caches undefined like any other value', () =>
    withInstances(2, async (_env, ...instances) => {
      let loads = 0;
      const load = async (): Promise<undefined> => {
        loads += 1;
      };
      const caches = instances.map(({ shared }) => shared.cache('users', load, { freshMs: 1000 }));
      expect([await caches[0]!.get('x'), await caches[1]!.get('x'), loads]).toEqual([undefined, undefined, 1]);
    }));

  test('ignores a malformed record, and survives a failing onError', () =>
    withInstances(1, async (_env, first) => {
      const { shared } = first!;
      await shared.backend.records.put('cache/a/x', new TextEncoder().encode('by hand'), 0n);
      const onError = (): Promise<never> => Promise.reject(new Error('broken listener'));
      const cache = shared.cache('a', () => 1, { freshMs: 1000, onError });
      expect(await cache.get('x')).toBe(1);
      first!.link.set('cut');
      expect(await cache.get('y')).toBe(1);
    }));

  test('loads per instance while the backend is unreachable, and reloads an invalidated key', () =>
    withInstances(2, async (_env, first, second) => {
      let loads = 0;
      const caches = [first!, second!].map(({ shared }) => shared.cache('a', () => ++loads, { freshMs: 60_000 }));
      first!.link.set('cut');
      expect([await caches[0]!.get('x'), await caches[0]!.get('x'), await caches[1]!.get('x')]).toEqual([1, 1, 2]);
      first!.link.set('pass');
      await caches[1]!.invalidate('x');
      expect([await caches[1]!.get('x'), await caches[0]!.get('x')]).toEqual([3, 1]);
    }));

  test.each(['that loads', 'that does not load'])(
    'does not serve a load that started before an invalidation to later callers, on the instance %s',
    (where) =>
      withInstances(2, async (env, first, second) => {
        let price = 'old';
        let takesMs = 0;
        const load = async (): Promise<string> => {
          const read = price;
          await sleep(env, takesMs);
          return read;
        };
        const options = { freshMs: 2000, staleMs: 60_000 };
        const [own, other] = [first!, second!].map(({ shared }) => shared.cache('prices', load, options));
        const forgetting = where === 'that loads' ? own! : other!;
        for (const known of [false, true]) {
          const key = known ? 'known' : 'new';
          price = 'old';
          takesMs = 0;
          if (known) await own!.get(key);
          await sleep(env, 2100);
          takesMs = 300;
          const fetching = own!.get(key);
          await sleep(env, 50);
          price = 'new';
          await forgetting.invalidate(key);
          expect(await forgetting.get(key)).toBe('new');
          expect(await fetching).toBe('old');
          await sleep(env, 1000);
          expect(await forgetting.get(key)).toBe('new');
        }
        expect(await first!.shared.backend.records.list('cache/prices/')).toHaveLength(2);
      }),
  );

  test('does not cache the old value for a caller that reads during an invalidation', () =>
    withInstances(1, async (_env, first) => {
      let price = 'old';
      const cache = first!.shared.cache('prices', () => price, { freshMs: 60_000 });
      await cache.get('tea');
      price = 'new';
      const forgetting = cache.invalidate('tea');
      await Promise.all([cache.get('tea'), forgetting]);
      expect(await cache.get('tea')).toBe('new');
    }));

  test('leaves no entry or lease behind when an unused key is invalidated', () =>
    withInstances(1, async (_env, first) => {
      const { shared } = first!;
      await shared.cache('a', () => 1, { freshMs: 1000 }).invalidate('x');
      expect([await shared.backend.records.list('cache/a/'), await shared.backend.leases.held('')]).toEqual([[], []]);
    }));

  test.each([100, 500, 10_000])(
    'does not treat a stale value as fresh after a failed load, with a loadMs of %i',
    (loadMs) =>
      withInstances(2, async (env, ...instances) => {
        let isDown = false;
        const load = (): string => {
          if (isDown) throw new Error('down');
          return 'old';
        };
        const caches = instances.map(({ shared }) => shared.cache('a', load, { freshMs: 2000, loadMs }));
        await caches[0]!.get('x');
        await sleep(env, 3_000_000);
        isDown = true;
        for (const cache of [...caches, ...caches]) await expect(cache.get('x')).rejects.toThrow('down');
      }),
  );

  test('does not treat a stale value as fresh because another instance has a longer loadMs', () =>
    withInstances(2, async (env, first, second) => {
      let loads = 0;
      const load = async (): Promise<number> => {
        await sleep(env, 300);
        return ++loads;
      };
      const slow = first!.shared.cache('a', load, { freshMs: 2000, loadMs: 10_000 });
      const fast = second!.shared.cache('a', load, { freshMs: 2000, loadMs: 500 });
      await slow.get('x');
      await sleep(env, 60_000);
      const fetching = slow.get('x');
      await sleep(env, 100);
      expect([await fast.get('x'), await fetching]).toEqual([2, 2]);
    }));

  test('causes no stampede under pauses, crashes and lost requests', async () => {
    for (const seed of seedsOfTier({ fixed: 3, added: 20 })) await cacheInTrouble(BigInt(seed));
  });

  test('names the argument that is invalid', async () => {
    const shared = memory();
    expect(() => shared.cache('a/b', () => 1, { freshMs: 1 })).toThrow('name must not contain "/"');
    expect(() => shared.cache('a', () => 1, {} as never)).toThrow('freshMs must be a number > 0');
    expect(() => shared.cache('a', 1 as never, { freshMs: 1 })).toThrow('load must be a function');
    expect(() => shared.cache('a', () => 1, { freshMs: 1, staleMs: -1 })).toThrow('staleMs must be a number >= 0');
    expect(() => shared.cache('a', () => 1, { freshMs: 1, entriesMax: 0 })).toThrow('entriesMax must be an integer');
    await expect(shared.cache('a', () => Symbol(), { freshMs: 1 }).get('x')).rejects.toThrow(
      'the value loaded for x is a symbol',
    );
  });
});

test('a key without a distinct text form is refused', async () => {
  const cache = memory().cache('c', (key) => `${key}`, { freshMs: 1000 });
  for (const key of [{ user: 1 }, [{ user: 1 }], new Date(0), 'a\0b'] as unknown as string[]) {
    await expect(cache.get(key)).rejects.toMatchObject({ code: 'invalid-argument' });
    await expect(cache.invalidate(key)).rejects.toMatchObject({ code: 'invalid-argument' });
  }
  expect(await cache.get(7 as unknown as string)).toBe('7');
});

const TIMES = { freshMs: 500, staleMs: 600_000 };

test.each([0, 50])('an instance that finds a stale value caches its background refresh, which takes %i ms', (ms) =>
  withInstances(2, async (env, first, second) => {
    let version = 0;
    const load = async () => (ms === 0 ? ++version : sleep(env, ms).then(() => ++version));
    await first!.shared.cache('rates', load, TIMES).get('EUR');
    const rates = second!.shared.cache('rates', load, TIMES);
    for (const expected of [1, 2, 3]) {
      await sleep(env, 2000);
      expect(await rates.get('EUR')).toBe(expected);
    }
  }),
);

test('the result of a background refresh is discarded if the key was invalidated meanwhile', () =>
  withInstances(2, async (env, first, second) => {
    let version = 0;
    const load = () => sleep(env, 500).then(() => ++version);
    await first!.shared.cache('rates', load, TIMES).get('EUR');
    await sleep(env, 2000);
    const rates = second!.shared.cache('rates', load, TIMES);
    expect(await rates.get('EUR')).toBe(1);
    await rates.invalidate('EUR');
    await sleep(env, 700);
    expect(await rates.get('EUR')).toBe(3);
  }));

test('a background refresh after a failure is cached, even if the stale value was served again meanwhile', () =>
  withInstances(2, async (env, first, second) => {
    let version = 0;
    const load = () => sleep(env, 200).then(() => (++version === 2 ? Promise.reject(new Error('503')) : version));
    const [early, late] = [first, second].map((each) =>
      each!.shared.cache('rates', load, { ...TIMES, staleIfErrorMs: 600_000 }),
    );
    for (const [rates, pauseMs] of [
      [early, 3000],
      [early, 3000],
      [late, 50],
      [late, 3000],
    ] as const) {
      expect(await rates!.get('EUR')).toBe(1);
      await sleep(env, pauseMs);
    }
    expect(await late!.get('EUR')).toBe(3);
  }));

test.each([1, 50])('every caller gets a value that takes a second to load and is fresh for %i ms', (freshMs) =>
  simulated(async (shared, env) => {
    const random = env.random.stream('loads');
    const load = (): Promise<string> => sleep(env, 900 + random.below(300)).then(() => 'rate');
    const instances = [1, 2, 3, 4, 5].map(async () => {
      const cache = shared.cache('rates', load, { freshMs, loadMs: 2000 });
      for (let i = 0; i < 100; i++)
        expect(await sleep(env, 1 + random.below(20)).then(() => cache.get('a'))).toBe('rate');
    });
    await Promise.all(instances);
  }),
);

test('instances that have waited for a value accept it, even if it is fresh for only a millisecond', () =>
  simulated(async (_shared, env, backend) => {
    let loads = 0;
    const load = (): Promise<number> => sleep(env, 500).then(() => ++loads);
    const caches = [1, 2, 3, 4].map(() => new Coordinator(backend, env).cache('rates', load, { freshMs: 1 }));
    for (const round of [1, 2]) {
      const got = caches.map((cache, i) => sleep(env, 10 + 23 * i).then(() => cache.get('a')));
      expect(await Promise.all(got)).toEqual(Array(4).fill(round));
    }
  }));
