import { Instant, WallTime } from '@quorate/patterns/base';
import { expect, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { memory } from '../../../backends/memory/index.ts';
import { Coordinator } from '../../../coordinator.ts';
import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';
import { WITHOUT_CODEC } from '../../../runtime/values/values.ts';
import { bytesOfEntry } from '../entry.ts';

const options = { freshMs: 2000, staleMs: 2000, onError() {} };

/** `freeze` advances the clock without running anything. */
function freezing({ clock, timers, random }: EngineEnv) {
  let frozenMs = 0;
  const frozen: EngineEnv = {
    clock: {
      monotonic: () => Instant.add(clock.monotonic(), frozenMs),
      wall: () => WallTime.of(clock.wall() + frozenMs),
    },
    timers: { at: (when, fire) => timers.at(Instant.add(when, -frozenMs), fire) },
    random,
  };
  const shared = memory(frozen);
  const freeze = (ms: number): void => {
    frozenMs += ms;
  };
  return { shared, freeze, frozen };
}

test('a value ages while the process is paused during its write', () =>
  simulated(async (_other, env) => {
    const { shared, freeze } = freezing(env);
    const { records } = shared.backend;
    const put = records.put.bind(records);
    vi.spyOn(records, 'put').mockImplementationOnce((...given) => put(...given).finally(() => freeze(25_000)));
    let loads = 0;
    const cache = shared.cache('c', () => ++loads, options);
    expect([await cache.get('k'), await cache.get('k')]).toEqual([1, 2]);
  }));

test.each([0, 600_000])('after a pause, no caller joins a refresh that has timed out (%d)', (staleIfErrorMs) =>
  simulated(async (_other, env) => {
    const { shared, freeze } = freezing(env);
    let loads = 0;
    const cache = shared.cache('c', async () => (++loads === 2 ? sleep(env, 60_000) : loads), {
      ...options,
      staleIfErrorMs,
    });
    await cache.get('k');
    await sleep(env, 2500);
    await cache.get('k');
    await sleep(env, 100);
    freeze(12_000);
    expect(await cache.get('k')).toBe(3);
  }),
);

test.each(['loading', 'reading', 'reading the server time'])(
  'a pause while %s does not extend the freshness of a value',
  (when) =>
    simulated(async (_other, env) => {
      const { shared, freeze, frozen } = freezing(env);
      let loads = 0;
      const load = (): number => {
        if (when === 'loading' && loads === 0) freeze(25_000);
        return ++loads;
      };
      const open = () =>
        new Coordinator(shared.backend, frozen).cache('c', load, {
          freshMs: 20_000,
          staleIfErrorMs: 600_000,
          loadMs: 1000,
          onError() {},
        });
      if (when !== 'loading') await open().get('k');
      const backend = shared.backend;
      const [get, now] = [backend.records.get.bind(backend.records), backend.now!.bind(backend)];
      const stall = (): void => freeze(25_000);
      if (when === 'reading') vi.spyOn(backend.records, 'get').mockImplementationOnce((key) => get(key).finally(stall));
      if (when === 'reading the server time')
        Object.assign(backend, { now: vi.fn(now).mockImplementationOnce(() => now().finally(stall)) });
      const cache = open();
      await cache.get('k');
      expect(await cache.get('k')).toBe(2);
    }),
);

test.each([
  ['value', 600_000, {}],
  ['error', 0, { isFailing: true, failure: { name: 'Error', message: 'long ago' } }],
])('a process that was paused while waiting for another does not get an outdated %s', (_what, staleIfErrorMs, kept) =>
  simulated(async (_other, env) => {
    const { shared, freeze } = freezing(env);
    const { leases, records } = shared.backend;
    const acquire = vi.spyOn(leases, 'acquire').mockResolvedValue({ kind: 'busy', retryAfterMs: 100 });
    const given = shared.cache('c', () => 'new', { freshMs: 1000, staleIfErrorMs }).get('k');
    await sleep(env, 500);
    await records.put(
      'cache/c/k',
      bytesOfEntry(WITHOUT_CODEC, { value: 'old', at: env.clock.wall(), attempt: 'a', ...kept }),
      0n,
    );
    freeze(25_000);
    await sleep(env, 500);
    acquire.mockRestore();
    expect(await given).toBe('new');
  }),
);

test('a process that hangs during an invalidation blocks loads for two seconds, not for loadMs', () =>
  simulated(async (shared, env, backend) => {
    const slow = { ...options, loadMs: 60_000 };
    const { acquire } = backend.leases;
    vi.spyOn(backend.leases, 'acquire').mockImplementationOnce((request) =>
      acquire.call(backend.leases, request).then(() => new Promise(() => {})),
    );
    const failed = expect(shared.cache('c', () => 1, slow).invalidate('k')).rejects.toMatchObject({
      code: 'timed-out',
    });
    await sleep(env, 10);
    const since = env.clock.monotonic();
    expect(await new Coordinator(backend, env).cache('c', () => 2, slow).get('k')).toBe(2);
    expect(env.clock.monotonic() - since).toBeLessThan(2500);
    await failed;
  }));
