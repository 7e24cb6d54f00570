import { describe, expect, test } from 'vitest';
import { Coordinator } from '../../../coordinator.ts';
import type { AcquireRequest } from '../../../ports/backend.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { failureOf } from '../entry.ts';
import { type Instance, withInstances } from '../instances.fixture.ts';

describe('a cache with a failing loader', () => {
  test('serves the stale value on a new instance for all of staleMs', () =>
    withInstances(3, async (env, ...instances) => {
      let loads = 0;
      const load = async (): Promise<string> => (loads++ === 0 ? 'old' : Promise.reject(new Error('unreachable')));
      for (const { shared } of instances) {
        expect(await shared.cache('c', load, { freshMs: 1000, staleMs: 600_000 }).get('a')).toBe('old');
        await sleep(env, 120_000);
      }
      expect(loads).toBe(3);
    }));

  test('calls it once a second for all instances, and serves the stale value within staleIfErrorMs', () =>
    withInstances(3, async (env, ...instances) => {
      let loads = 0;
      let isDown = false;
      const errors: string[] = [];
      const load = (): number => {
        loads += 1;
        if (isDown) throw new Error('down');
        return loads;
      };
      const onError = (key: string, error: unknown): void => void errors.push(`${key} ${(error as Error).message}`);
      const options = { freshMs: 1000, staleIfErrorMs: 10_000, onError };
      const caches = instances.map(({ shared }) => shared.cache('a', load, options));
      const get = (): Promise<unknown[]> =>
        Promise.all(caches.map((cache) => cache.get('x').catch((error: Error) => error.message)));
      expect(await get()).toEqual([1, 1, 1]);
      isDown = true;
      await sleep(env, 2000);
      for (let i = 0; i < 50; i++) {
        expect(await get()).toEqual([1, 1, 1]);
        await sleep(env, 100);
      }
      expect(loads).toBeLessThan(12);
      expect(errors[0]).toBe('x down');
      await sleep(env, 10_000);
      expect(await get()).toEqual(Array(3).fill('down'));
      isDown = false;
      await sleep(env, 1500);
      expect(new Set(await get()).size).toBe(1);
    }));

  test.each([
    [600_000, 'old'],
    [0, expect.stringContaining('exceeded loadMs')],
  ])(
    'calls it on one instance if it hangs, and with staleIfErrorMs %i all get the same outcome',
    (staleIfErrorMs, expected) =>
      withInstances(6, async (env, ...instances) => {
        const options = { freshMs: 100, staleIfErrorMs, loadMs: 2000 };
        let loads = 0;
        let hangs = false;
        const load = async (): Promise<string> => (hangs ? new Promise(() => loads++) : 'old');
        await instances[0]!.shared.cache('a', load, options).get('x');
        await sleep(env, 300);
        hangs = true;
        const got = instances.map(({ shared }) =>
          shared
            .cache('a', load, options)
            .get('x')
            .catch(({ message }) => message),
        );
        expect([await Promise.all(got), loads]).toEqual([Array(6).fill(expected), 1]);
      }),
  );

  test('does not serve a stale value for longer because the loader is slow to fail', () =>
    withInstances(1, async (env, first) => {
      let isDown = false;
      const load = async (): Promise<string> => {
        if (!isDown) return 'old';
        await sleep(env, 3000);
        throw new Error('down');
      };
      const cache = first!.shared.cache('a', load, { freshMs: 1000, staleMs: 5000, staleIfErrorMs: 5000 });
      await cache.get('x');
      isDown = true;
      // This starts a background refresh. The stale value is 6 seconds old when that fails.
      await sleep(env, 2900);
      expect(await cache.get('x')).toBe('old');
      await sleep(env, 4100);
      await expect(cache.get('x')).rejects.toThrow('down');
    }));

  test('makes no instance wait for longer than until the next attempt', () =>
    withInstances(8, async (env, ...instances) => {
      let loads = 0;
      const load = (): never => {
        loads += 1;
        throw new TypeError('down');
      };
      const waits: number[] = [];
      const endsAt = env.clock.monotonic() + 20_000;
      const read = async ({ shared }: Instance): Promise<void> => {
        const cache = shared.cache('a', load, { freshMs: 60_000 });
        while (env.clock.monotonic() < endsAt) {
          const since = env.clock.monotonic();
          await expect(cache.get('x')).rejects.toMatchObject({ name: 'TypeError', message: 'down' });
          waits.push(env.clock.monotonic() - since);
        }
      };
      await Promise.all(instances.map(read));
      expect(Math.max(...waits)).toBeLessThan(1400);
      expect(loads).toBeLessThan(30);
    }));

  test('retries it just as soon on a backend whose leases cannot be shortened', () =>
    withInstances(1, async (env, first) => {
      const backend = first!.shared.backend;
      const { leases } = backend;
      const long = {
        acquire: (request: AcquireRequest) => leases.acquire({ ...request, ttlMs: Math.max(request.ttlMs, 10_000) }),
        renew: async () => true,
        release: (name: string, attempt: string) => leases.release(name, attempt),
        held: (prefix: string) => leases.held(prefix),
      };
      const guarantees = { ...backend.guarantees, ttlMinMs: 10_000 };
      const shared = new Coordinator({ ...backend, guarantees, leases: long }, env);
      let isDown = true;
      const load = (): string => {
        if (isDown) throw new Error('down');
        return 'up';
      };
      const cache = shared.cache('a', load, { freshMs: 60_000 });
      await expect(cache.get('x')).rejects.toThrow('down');
      isDown = false;
      const since = env.clock.monotonic();
      expect(await cache.get('x')).toBe('up');
      expect(env.clock.monotonic() - since).toBeLessThan(1400);
    }));
});

test.each([
  [500, { message: 'no such rate', status: 404 }],
  [5000, { code: 'timed-out', retryable: true }],
])('an instance that has waited for a load of %d ms receives the fields of its error', (ms, marks) =>
  withInstances(2, async (env, ...instances) => {
    const error = Object.assign(new Error('no such rate'), { status: 404, code: 1n });
    const load = () => sleep(env, ms).then(() => Promise.reject(error));
    const told = instances.map(async ({ shared }, i) => {
      await sleep(env, 400 * i);
      return shared.cache('c', load, { freshMs: 60_000, loadMs: 1000 }).get('a');
    });
    expect(await Promise.allSettled(told)).toMatchObject([{ reason: marks }, { reason: marks }]);
  }),
);

test('a very long error message is truncated for other instances', () => {
  expect(failureOf(new Error('x'.repeat(600_000))).message).toHaveLength(20_000);
  expect(failureOf(new Error(`x${'🎈'.repeat(20_000)}`)).message).toHaveLength(19_999);
});

test("an instance that waits for another's loader receives its error with the stack and the cause", () =>
  withInstances(2, async (env, ...instances) => {
    async function fetchRate(): Promise<never> {
      await sleep(env, 500);
      throw new RangeError('no rate', { cause: new TypeError('no market') });
    }
    const failures = instances.map(({ shared }) =>
      shared
        .cache('c', fetchRate, { freshMs: 1000 })
        .get('a')
        .catch((error: Error) => error),
    );
    const errors = await Promise.all(failures);
    expect(errors.filter((error) => error instanceof RangeError)).toHaveLength(1);
    for (const error of errors)
      expect(error).toMatchObject({
        name: 'RangeError',
        stack: expect.stringContaining('fetchRate'),
        cause: { name: 'TypeError' },
      });
  }));
