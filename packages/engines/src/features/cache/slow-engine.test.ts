import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { encode } from './kept.ts';

test('while the engine is silent each refresh is given, and afterwards no value of before', () =>
  simulated(async (shared, env, { leases }) => {
    let loads = 0;
    const load = () => sleep(env, 300).then(() => ++loads);
    const cache = shared.cache('c', load, { freshMs: 1000, staleMs: 600_000, loadMs: 400, onError() {} });
    const given = [await cache.get('k')];
    const acquire = vi.spyOn(leases, 'acquire').mockReturnValue(new Promise(() => {}));
    for (let i = 0; i < 300; i++) {
      if (i === 200) acquire.mockRestore();
      await sleep(env, 100);
      const value = await cache.get('k');
      if (value !== given.at(-1)) given.push(value);
    }
    expect(given.length).toBeGreaterThan(10);
    expect(given).toEqual(given.map((_, i) => i + 1));
  }));

test('a failure is told to all who wait, though the old record has ended during the load', () =>
  simulated(async (shared, env, { records }) => {
    const load = vi.fn(() => sleep(env, 60_000)).mockResolvedValueOnce();
    const get = () => shared.cache('c', load, { freshMs: 1000 }).get('k');
    await get();
    await sleep(env, 1100);
    const ends = Promise.allSettled([get(), get()]);
    await sleep(env, 3000);
    expect(await records.removeIfOver!('cache/c/k')).toBe(true);
    expect(await ends).toMatchObject(Array(2).fill({ reason: { code: 'timed-out' } }));
    expect(load).toHaveBeenCalledTimes(2);
  }));

test('who has seen the value of another too late, and fails to fetch its own, is given that one', () =>
  simulated(async (shared, env, { leases, records }) => {
    vi.spyOn(leases, 'acquire').mockResolvedValue({ kind: 'busy', retryAfterMs: 0 });
    const load = vi.fn().mockRejectedValue(new Error('down'));
    const given = shared
      .cache('c', load, { freshMs: 200, staleIfErrorMs: 60_000, loadMs: 1000, onError() {} })
      .get('k');
    await sleep(env, 900);
    await records.put('cache/c/k', encode({ value: 'old', at: env.clock.wall() - 2500, attempt: '' }), 0n);
    expect(await given).toBe('old');
    expect(load).toHaveBeenCalledOnce();
  }));

test('a value that was stored slowly is fetched again without a wait', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    vi.spyOn(records, 'put').mockImplementationOnce((...given) => sleep(env, 1500).then(() => put(...given)));
    const cache = shared.cache('c', () => env.clock.monotonic(), { freshMs: 5000 });
    const first = await cache.get('k');
    await sleep(env, 3600);
    expect((await cache.get('k')) - first).toBeCloseTo(5100, -2);
  }));

test('little piles up in the client of a silent engine, and values are shared again afterwards', () =>
  simulated(async (shared, env, { leases, records }) => {
    const acquire = vi.spyOn(leases, 'acquire').mockReturnValue(new Promise(() => {}));
    const cache = shared.cache('c', (key) => key, { freshMs: 60_000, onError() {} });
    await Promise.all(Array.from({ length: 2000 }, (_, i) => sleep(env, i * 30).then(() => cache.get(`k${i}`))));
    expect(acquire.mock.calls.length).toBeLessThan(200);
    acquire.mockRestore();
    await sleep(env, 2000);
    await Promise.all([cache.get('a'), cache.get('b')]);
    expect(await records.list('cache/')).toHaveLength(2);
  }));

test('a failure of before an outage brings back no value that is older than one of during it', () =>
  simulated(async (shared, env, { leases }) => {
    const load = vi.fn(() => sleep(env, 500).then(() => 'new'));
    load.mockResolvedValueOnce('old').mockRejectedValueOnce(new Error('down'));
    const open = () => shared.cache('c', load, { freshMs: 1000, staleIfErrorMs: 600_000, onError() {} });
    const [cache, given] = [open(), [] as string[]];
    for (let i = 0; i < 3; i++) {
      if (i === 2) vi.spyOn(leases, 'acquire').mockRejectedValueOnce(new Error('away'));
      given.push(await cache.get('k'));
      await sleep(env, 2000);
    }
    void open().get('k');
    await sleep(env, 100);
    expect([...given, await cache.get('k')]).toEqual(['old', 'old', 'new', 'new']);
  }));

test.each([300, 1700])('an answer that takes %d ms makes no value last longer', (lateMs) =>
  simulated(async (shared, env, engine) => {
    const open = (each: Coordinator) => each.cache('c', () => env.clock.monotonic(), { freshMs: 3000 });
    const bornAt = await open(new Coordinator(engine, env)).get('k');
    const acquire = engine.leases.acquire.bind(engine.leases);
    vi.spyOn(engine.leases, 'acquire').mockImplementationOnce((request) =>
      acquire(request).finally(() => sleep(env, lateMs)),
    );
    const cache = open(shared);
    expect(await cache.get('k')).toBe(bornAt);
    await sleep(env, bornAt + 3010 - env.clock.monotonic());
    expect(await cache.get('k')).toBeGreaterThan(bornAt);
  }),
);

test('nor one that was still being fetched when the lease was asked for', () =>
  simulated(async (shared, env, engine) => {
    const load = () => sleep(env, 500).then(() => env.clock.monotonic());
    const open = (each: Coordinator) => each.cache('c', load, { freshMs: 3000 });
    const fetching = open(new Coordinator(engine, env)).get('k');
    await sleep(env, 100);
    const acquire = engine.leases.acquire.bind(engine.leases);
    vi.spyOn(engine.leases, 'acquire').mockImplementationOnce((request) =>
      acquire(request).finally(() => sleep(env, 1700)),
    );
    const cache = open(shared);
    const [bornAt, given] = await Promise.all([fetching, cache.get('k')]);
    expect(given).toBe(bornAt);
    await sleep(env, bornAt + 3010 - env.clock.monotonic());
    expect(await cache.get('k')).toBeGreaterThan(bornAt);
  }));
