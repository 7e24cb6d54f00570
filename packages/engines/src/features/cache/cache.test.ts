import type { Env } from '@quorate/env';
import { WallTime } from '@quorate/patterns/base';
import { describe, expect, test } from 'vitest';
import { MemoryBackend, memory } from '../../backends/memory/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { simulated } from './instances.fixture.ts';
import { cacheInTrouble } from './stampede.fixture.ts';

describe('a cache', () => {
  test('keeps nobody waiting for a fresh value that was read before its lease had its full time', () =>
    simulated(0, async (env) => {
      const engine = new MemoryBackend(env);
      const renew = engine.leases.renew.bind(engine.leases);
      engine.leases.renew = (...lease) => sleep(env, 100).then(() => renew(...lease));
      const [a, b] = [1, 2].map((n) => new Coordinator(engine, env).cache('c', () => n, { freshMs: 18_000 }));
      await Promise.all([a!.get('a'), sleep(env, 50).then(() => b!.get('a'))]);
      await sleep(env, 11_000);
      const askedAt = env.clock.monotonic();
      expect([await b!.get('a'), env.clock.monotonic() - askedAt < 100]).toEqual([1, true]);
    }));

  test('fetches anew what was kept while the engine’s clock was ahead', () =>
    simulated(0, async (env) => {
      let aheadMs = 3_600_000;
      const [wall, monotonic] = [() => env.clock.wall() + aheadMs, () => env.clock.monotonic() + aheadMs];
      const engine = new MemoryBackend({ ...env, clock: { wall, monotonic } as Env['clock'] });
      const get = (value: string) => new Coordinator(engine, env).cache('c', () => value, { freshMs: 500 }).get('a');
      expect(await get('old')).toBe('old');
      await sleep(env, 100);
      aheadMs = 0;
      expect([await get('new'), await get('newer')]).toEqual(['new', 'new']);
    }));

  test('refreshes behind outside the lock of who asked, but refuses a load that would wait for its caller', () =>
    simulated(1, async (env, { shared }) => {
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

  test('gives no value that is older than its own freshMs, though that was longer when the value was fetched', () =>
    simulated(2, async (env, before, after) => {
      let count = 0;
      await before.shared.cache('rates', () => ++count, { freshMs: 86_400_000 }).get('EUR');
      const rates = after.shared.cache('rates', () => ++count, { freshMs: 1000 });
      await sleep(env, 700);
      expect(await rates.get('EUR')).toBe(1);
      await sleep(env, 400);
      expect(await rates.get('EUR')).toBe(2);
    }));

  test('stays fresh for all though the connection breaks once while it says for how long', () =>
    simulated(0, async (env) => {
      const engine = new MemoryBackend(env);
      const { leases } = engine;
      const renew = leases.renew.bind(leases);
      leases.renew = () => {
        leases.renew = renew;
        return Promise.reject(new EngineError('unavailable', 'the connection broke'));
      };
      let loads = 0;
      const get = () => new Coordinator(engine, env).cache('x', () => ++loads, { freshMs: 60_000 }).get('a');
      await get();
      await sleep(env, 30_000);
      expect([await get(), await sleep(env, 100), loads]).toEqual([1, undefined, 1]);
    }));

  test('tells its load to stop at close, and another instance that waits for the value fetches it at once', () =>
    simulated(2, async (env, leaving, staying) => {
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

  test('keeps nobody waiting for a load that begins after close', () =>
    simulated(2, async (env, leaving, staying) => {
      const options = { freshMs: 1000 };
      void Promise.allSettled([leaving.shared.cache('rates', () => sleep(env, 20_000), options).get('EUR')]);
      await leaving.shared.close();
      await sleep(env, 100);
      const askedAt = env.clock.monotonic();
      expect(await staying.shared.cache('rates', () => 'fetched', options).get('EUR')).toBe('fetched');
      expect(env.clock.monotonic() - askedAt).toBeLessThan(300);
    }));

  test('still answers who finishes its work while everything is closed', () =>
    simulated(1, async (env, { shared }) => {
      const load = (_key: string, { signal }: { signal: AbortSignal }) => sleep(env, 500).then(() => signal.aborted);
      const cache = shared.cache('told', load, { freshMs: 1000 });
      const before = cache.get('before');
      await sleep(env, 100);
      await shared.close();
      expect([await before, await cache.get('after')]).toEqual([true, false]);
    }));

  test('is filled once for all instances, and refreshed by one of them while all go on with the old value', () =>
    simulated(5, async (env, ...instances) => {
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

  test('is shared also when it is fresh for longer than a lease may last, as on Consul', () =>
    simulated(1, async (env, { shared }) => {
      const { leases } = shared.backend;
      Object.assign(leases, { isTimeFixed: true });
      leases.renew = () => Promise.reject(new EngineError('unsupported', 'its time is fixed'));
      let loads = 0;
      const get = () => shared.cache('x', () => ++loads, { freshMs: 7 * 86_400_000 }).get('a');
      const values = [await get(), await get()];
      await sleep(env, 1000);
      expect([values, loads]).toEqual([[1, 1], 1]);
    }));

  test('is fetched once where leases have a fixed time that is shorter than the load, and holds none afterwards', () =>
    simulated(1, async (env, { shared }) => {
      Object.assign(shared.backend.leases, { isTimeFixed: true });
      let loads = 0;
      const load = (): Promise<number> => sleep(env, 45_000).then(() => ++loads);
      const get = () => shared.cache('x', load, { freshMs: 600_000, loadMs: 60_000 }).get('a');
      expect(await Promise.all([get(), get(), get()])).toEqual([1, 1, 1]);
      await sleep(env, 500_000);
      expect([await get(), await shared.backend.leases.held!('')]).toEqual([1, []]);
      await sleep(env, 101_000);
      expect(await get()).toBe(2);
    }));

  test('keeps nobody waiting for a value that could not be stored', () =>
    simulated(1, async (env, { shared }) => {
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
          ? Promise.reject(new EngineError('unavailable', 'away'))
          : release(name, attempt);
      const get = () => shared.cache('x', () => 1, { freshMs: 60_000 }).get('a');
      await get();
      const since = env.clock.monotonic();
      await get();
      expect(env.clock.monotonic() - since).toBeLessThan(500);
    }));

  test('answers all, though it is forgotten faster than it can be fetched', () =>
    simulated(10, async (env, ...instances) => {
      const load = (): Promise<number> => sleep(env, 3000).then(() => 1);
      const caches = instances.map(({ shared }) => shared.cache('x', load, { freshMs: 60_000 }));
      const other = instances[0]!.shared.cache('x', load, { freshMs: 60_000 });
      const values = Promise.all(caches.map((cache) => cache.get('a')));
      for (let left = 15; left > 0; left--) await sleep(env, 2000).then(() => other.invalidate('a'));
      expect(await values).toEqual(Array(10).fill(1));
    }));

  test('says that it is its source which takes too long, not the engine', () =>
    simulated(1, async (_env, { shared }) => {
      const cache = shared.cache('x', () => new Promise(() => {}), { freshMs: 1000, loadMs: 200 });
      await expect(cache.get('a')).rejects.toThrow('no response within 200 ms: the loader exceeded loadMs');
    }));

  test('is as fresh where the clock is wrong', () =>
    simulated(1, async (env, { shared }) => {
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

  test('an instance that has just started gets the old value while another fetches', () =>
    simulated(2, async (env, first, second) => {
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

  test('that there is no such thing is kept like any other answer', () =>
    simulated(2, async (_env, ...instances) => {
      let loads = 0;
      const load = async (): Promise<undefined> => {
        loads += 1;
      };
      const caches = instances.map(({ shared }) => shared.cache('users', load, { freshMs: 1000 }));
      expect([await caches[0]!.get('x'), await caches[1]!.get('x'), loads]).toEqual([undefined, undefined, 1]);
    }));

  test('what somebody has written by hand is no value, and a listener that fails harms nobody', () =>
    simulated(1, async (_env, first) => {
      const { shared } = first!;
      await shared.backend.records.put('cache/a/x', new TextEncoder().encode('by hand'), 0n);
      const onError = (): Promise<never> => Promise.reject(new Error('broken listener'));
      const cache = shared.cache('a', () => 1, { freshMs: 1000, onError });
      expect(await cache.get('x')).toBe(1);
      first!.link.set('cut');
      expect(await cache.get('y')).toBe(1);
    }));

  test('without its engine each instance fetches for itself, and a forgotten key is fetched anew', () =>
    simulated(2, async (_env, first, second) => {
      let loads = 0;
      const caches = [first!, second!].map(({ shared }) => shared.cache('a', () => ++loads, { freshMs: 60_000 }));
      first!.link.set('cut');
      expect([await caches[0]!.get('x'), await caches[0]!.get('x'), await caches[1]!.get('x')]).toEqual([1, 1, 2]);
      first!.link.set('pass');
      await caches[1]!.invalidate('x');
      expect([await caches[1]!.get('x'), await caches[0]!.get('x')]).toEqual([3, 1]);
    }));

  test.each(['that fetches itself', 'beside the one that fetches'])(
    'what was being fetched when a key was forgotten is given to nobody who asks afterwards: on an instance %s',
    (where) =>
      simulated(2, async (env, first, second) => {
        let price = 'old';
        let takesMs = 0;
        const load = async (): Promise<string> => {
          const read = price;
          await sleep(env, takesMs);
          return read;
        };
        const options = { freshMs: 2000, staleMs: 60_000 };
        const [own, other] = [first!, second!].map(({ shared }) => shared.cache('prices', load, options));
        const forgetting = where === 'that fetches itself' ? own! : other!;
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
        expect(await first!.shared.backend.records.list('cache/')).toHaveLength(2);
      }),
  );

  test('who asks while a key is being forgotten does not keep the old value for those who ask afterwards', () =>
    simulated(1, async (_env, first) => {
      let price = 'old';
      const cache = first!.shared.cache('prices', () => price, { freshMs: 60_000 });
      await cache.get('tea');
      price = 'new';
      const forgetting = cache.invalidate('tea');
      await Promise.all([cache.get('tea'), forgetting]);
      expect(await cache.get('tea')).toBe('new');
    }));

  test('a key that nobody has fetched leaves nothing behind when it is forgotten', () =>
    simulated(1, async (_env, first) => {
      const { shared } = first!;
      await shared.cache('a', () => 1, { freshMs: 1000 }).invalidate('x');
      expect([await shared.backend.records.list(''), await shared.backend.leases.held!('')]).toEqual([[], []]);
    }));

  test.each([100, 500, 10_000])(
    'an old value does not become fresh by the failure of its source, which may take %i ms',
    (loadMs) =>
      simulated(2, async (env, ...instances) => {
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

  test('an old value does not become fresh because another instance gives its source more time', () =>
    simulated(2, async (env, first, second) => {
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

  test('whatever stands still, dies or is lost: no stampede', async () => {
    for (let seed = 1n; seed <= 10n; seed++) await cacheInTrouble(seed);
  });

  test('bad arguments are refused by their names', async () => {
    const shared = memory();
    expect(() => shared.cache('a/b', () => 1, { freshMs: 1 })).toThrow('name must not contain "/"');
    expect(() => shared.cache('a', () => 1, {} as never)).toThrow('freshMs must be a number > 0');
    expect(() => shared.cache('a', 1 as never, { freshMs: 1 })).toThrow('load must be a function');
    expect(() => shared.cache('a', () => 1, { freshMs: 1, staleMs: -1 })).toThrow('staleMs must be a number >= 0');
    expect(() => shared.cache('a', () => 1, { freshMs: 1, entriesMax: 0 })).toThrow('entriesMax must be an integer');
    await expect(shared.cache('a', () => 1n, { freshMs: 1 }).get('x')).rejects.toThrow(
      'the value loaded for x must be',
    );
  });
});

test('a key that does not say as text what it is, is refused', async () => {
  const cache = memory().cache('c', (key) => `${key}`, { freshMs: 1000 });
  for (const key of [{ user: 1 }, [{ user: 1 }], new Date(0), 'a\0b'] as unknown as string[]) {
    await expect(cache.get(key)).rejects.toMatchObject({ code: 'invalid-argument' });
    await expect(cache.invalidate(key)).rejects.toMatchObject({ code: 'invalid-argument' });
  }
  expect(await cache.get(7 as unknown as string)).toBe('7');
});
