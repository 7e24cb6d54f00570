import type { Env } from '@quorate/env';
import { World } from '@quorate/sim/world';
import { expect, test, vi } from 'vitest';
import { MemoryBackend } from '../backends/memory/index.ts';
import { LossyLink } from '../backends/memory/lossy-link.fixture.ts';
import { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';

const KEYS = Array.from({ length: 1000 }, (_, i) => `k${i}`);

/** Two instances with one connection each. Requests and responses take `transferMs` each, and are not pipelined. */
async function behindOneConnection(
  transferMs: number,
  run: (env: Env, ...instances: Coordinator[]) => Promise<void>,
): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const engine = new MemoryBackend(env);
    const instance = (): Coordinator => {
      let freeAt = 0;
      const delayMs = (): number => {
        const now = env.clock.monotonic();
        freeAt = Math.max(freeAt, now) + transferMs;
        return freeAt - now;
      };
      return new Coordinator(new LossyLink(env, node, () => false, delayMs).before(engine), env);
    };
    return run(env, instance(), instance());
  });
  await world.settle(called, 3_600_000);
}

test('a thousand jobs that are due together each run once', () =>
  behindOneConnection(2, async (env, shared) => {
    const ran: string[] = [];
    const options = { everyMs: 180_000, ttlMs: 3000 };
    await Promise.all(KEYS.map((name) => shared.cron(name, options, () => ran.push(name))));
    while (ran.length === 0) await sleep(env, 10_000);
    await sleep(env, 90_000);
    expect(ran.toSorted()).toEqual(KEYS.toSorted());
    await shared.close();
  }));

test('a thousand keys that two instances request concurrently are each loaded once', () =>
  behindOneConnection(2, async (_env, ...instances) => {
    const loaded: string[] = [];
    const errors: unknown[] = [];
    const options = { freshMs: 600_000, loadMs: 60_000, onError: (_: string, error: unknown) => errors.push(error) };
    const caches = instances.map((shared) => shared.cache('c', (key) => loaded.push(key), options));
    await Promise.all(caches.flatMap((cache) => KEYS.map((key) => cache.get(key))));
    expect(errors).toEqual([]);
    expect(loaded.toSorted()).toEqual(KEYS.toSorted());
  }));

test.each([
  // One request timeout of 2 s, and two probes of the circuit breaker at 250 ms each.
  ['silent', 1e6, 2501],
  ['slow', 5, 20_000],
])(
  'when the backend is %s, the last of a thousand keys does not wait for all earlier ones',
  (_how, transferMs, withinMs) =>
    behindOneConnection(transferMs, async (env, shared) => {
      const cache = shared.cache('c', (key) => key, { freshMs: 600_000 });
      const since = env.clock.monotonic();
      expect(await Promise.all(KEYS.map((key) => cache.get(key)))).toEqual(KEYS);
      expect(env.clock.monotonic() - since).toBeLessThan(withinMs);
    }),
);

test('time spent queued behind other keys does not count toward loadMs', () =>
  behindOneConnection(1, async (env, ...instances) => {
    const load = (key: string): Promise<string> => sleep(env, 300).then(() => key);
    const caches = instances.map((shared) => shared.cache('c', load, { freshMs: 600_000, loadMs: 400 }));
    const all = await Promise.all(caches.map((cache) => Promise.all(KEYS.map((key) => cache.get(key)))));
    expect(all).toEqual([KEYS, KEYS]);
  }));

test('after close, a cache holds no lease and acquires none, whatever was in flight', () =>
  behindOneConnection(1, async (env, leaving, staying) => {
    const options = { freshMs: 600_000 };
    const keys = KEYS.slice(0, 200);
    const slow = leaving.cache('c', (key) => sleep(env, 5000).then(() => key), options);
    const asked = Promise.all(keys.map((key) => slow.get(key)));
    await sleep(env, 10);
    await leaving.close();
    const asks = vi.spyOn(leaving.backend.leases, 'acquire');
    const releases = vi.spyOn(leaving.backend.leases, 'release');
    const since = env.clock.monotonic();
    const cache = staying.cache('c', (key) => key, options);
    await Promise.all(keys.map((key) => cache.get(key)));
    expect(env.clock.monotonic() - since).toBeLessThan(3000);
    expect(await asked).toEqual(keys);
    expect([asks.mock.calls, releases.mock.calls]).toEqual([[], []]);
  }));

test('jobs wait while concurrentMax others run, miss no run, and stop waiting after close', () =>
  behindOneConnection(1, async (env, shared) => {
    let [running, most, ran] = [0, 0, 0];
    const work = async (): Promise<void> => {
      most = Math.max(most, ++running);
      await sleep(env, 30_000);
      running -= 1;
      ran += 1;
    };
    const options = { everyMs: 600_000, missed: 'none', concurrentMax: 3 } as const;
    const jobs = await Promise.all(KEYS.slice(0, 20).map((name) => shared.cron(name, options, work)));
    while (ran === 0) await sleep(env, 1000);
    await sleep(env, 300_000);
    expect([most, ran]).toEqual([3, 20]);
    while (running === 0) await sleep(env, 1000);
    await shared.close({ timeoutMs: 40_000 });
    await Promise.all(jobs.map((job) => job.stop()));
    expect(ran).toBe(23);
  }));

test('queued jobs do not count as missed by a later instance, and do not block other jobs', () =>
  behindOneConnection(1, async (env, first, later) => {
    const ran: string[] = [];
    const start = (shared: Coordinator, names: readonly string[], concurrentMax: number) => {
      const options = { everyMs: 3_000_000, missed: 'none', concurrentMax } as const;
      return Promise.all(names.map((name) => shared.cron(name, options, () => sleep(env, 60_000 + ran.push(name)))));
    };
    const names = KEYS.slice(0, 10);
    await start(first, names, 2);
    await start(first, ['other'], 1);
    while (ran.length === 0) await sleep(env, 5000);
    await sleep(env, 1000);
    expect(ran).toContain('other');
    await sleep(env, 90_000);
    await start(later, names, 2);
    await sleep(env, 300_000);
    expect(ran.toSorted()).toEqual([...names, 'other']);
    await Promise.all([first.close(), later.close()]);
  }));
