import { expect, test, vi } from 'vitest';
import { simulated } from '../../../api/simulated.fixture.ts';
import { PortLink } from '../../../conformance/index.ts';
import { Coordinator } from '../../../coordinator.ts';
import { sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { WITHOUT_CODEC } from '../../../runtime/values/values.ts';
import { bytesOfEntry } from '../entry.ts';
import { withInstances } from '../instances.fixture.ts';

test('while the backend is unresponsive each refresh is served, and no older value afterwards', () =>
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

test('a failure reaches all waiting callers, even if the old record has expired during the load', () =>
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

test('a stale value from another instance stands in if the local load fails', () =>
  simulated(async (shared, env, { leases, records }) => {
    vi.spyOn(leases, 'acquire').mockResolvedValue({ kind: 'busy', retryAfterMs: 0 });
    const load = vi.fn().mockRejectedValue(new Error('down'));
    const given = shared
      .cache('c', load, { freshMs: 200, staleIfErrorMs: 60_000, loadMs: 1000, onError() {} })
      .get('k');
    await sleep(env, 900);
    await records.put(
      'cache/c/k',
      bytesOfEntry(WITHOUT_CODEC, { value: 'old', at: env.clock.wall() - 2500, attempt: '' }),
      0n,
    );
    expect(await given).toBe('old');
    expect(load).toHaveBeenCalledOnce();
  }));

test('a value that was stored slowly is reloaded without a delay', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    vi.spyOn(records, 'put').mockImplementationOnce((...given) => sleep(env, 1500).then(() => put(...given)));
    const cache = shared.cache('c', () => env.clock.monotonic(), { freshMs: 5000 });
    const first = await cache.get('k');
    await sleep(env, 3600);
    expect((await cache.get('k')) - first).toBeCloseTo(5100, -2);
  }));

test('few requests pile up for an unresponsive backend, and values are shared again afterwards', () =>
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

test('a failure from before an outage does not bring back a value older than one loaded during it', () =>
  simulated(async (shared, env, { leases }) => {
    const load = vi.fn(() => sleep(env, 500).then(() => 'new'));
    load.mockResolvedValueOnce('old').mockRejectedValueOnce(new Error('down'));
    const open = () => shared.cache('c', load, { freshMs: 1000, staleIfErrorMs: 600_000, onError() {} });
    const [cache, given] = [open(), [] as string[]];
    for (let i = 0; i < 3; i++) {
      if (i === 2) vi.spyOn(leases, 'acquire').mockRejectedValueOnce(new Error('unreachable'));
      given.push(await cache.get('k'));
      await sleep(env, 2000);
    }
    void open().get('k');
    await sleep(env, 100);
    expect([...given, await cache.get('k')]).toEqual(['old', 'old', 'new', 'new']);
  }));

test.each([300, 1700])('a response that takes %d ms does not extend the freshness of a value', (lateMs) =>
  simulated(async (shared, env, backend) => {
    const open = (each: Coordinator) => each.cache('c', () => env.clock.monotonic(), { freshMs: 3000 });
    const bornAt = await open(new Coordinator(backend, env)).get('k');
    const acquire = backend.leases.acquire.bind(backend.leases);
    vi.spyOn(backend.leases, 'acquire').mockImplementationOnce((request) =>
      acquire(request).finally(() => sleep(env, lateMs)),
    );
    const cache = open(shared);
    expect(await cache.get('k')).toBe(bornAt);
    await sleep(env, bornAt + 3010 - env.clock.monotonic());
    expect(await cache.get('k')).toBeGreaterThan(bornAt);
  }),
);

test('a slow response does not extend the freshness of a value that was still loading', () =>
  simulated(async (shared, env, backend) => {
    const load = () => sleep(env, 500).then(() => env.clock.monotonic());
    const open = (each: Coordinator) => each.cache('c', load, { freshMs: 3000 });
    const fetching = open(new Coordinator(backend, env)).get('k');
    await sleep(env, 100);
    const acquire = backend.leases.acquire.bind(backend.leases);
    vi.spyOn(backend.leases, 'acquire').mockImplementationOnce((request) =>
      acquire(request).finally(() => sleep(env, 1700)),
    );
    const cache = open(shared);
    const [bornAt, given] = await Promise.all([fetching, cache.get('k')]);
    expect(given).toBe(bornAt);
    await sleep(env, bornAt + 3010 - env.clock.monotonic());
    expect(await cache.get('k')).toBeGreaterThan(bornAt);
  }));

test.each(['arrived', 'was lost'])(
  'no instance waits for the lease of one that lost its connection just after the grant, whose response %s',
  (end) =>
    simulated(async (shared, env, backend) => {
      const [link, acquire] = [new PortLink(), backend.leases.acquire.bind(backend.leases)];
      const cut = new Coordinator(link.before<never>(backend), env);
      backend.leases.acquire = (request) => {
        backend.leases.acquire = acquire;
        return acquire(request).finally(() => {
          link.set('cut');
          if (end === 'was lost')
            throw new EngineError('unavailable', 'the connection was reset', { outcome: 'unknown' });
        });
      };
      const options = { freshMs: 300, onError: () => {} };
      expect(await cut.cache('rates', () => 1, options).get('EUR')).toBe(1);
      await sleep(env, 2000);
      link.set('pass');
      await sleep(env, 1500);
      const since = env.clock.monotonic();
      expect(await shared.cache('rates', () => 2, options).get('EUR')).toBe(2);
      expect(env.clock.monotonic() - since).toBeLessThan(100);
      await Promise.all([cut.close(), shared.close()]);
    }),
);

test('a lease that could not be released during an outage is released with the next request', () =>
  simulated(async (_shared, env, backend) => {
    const link = new PortLink();
    const cut = new Coordinator(link.before<never>(backend), env);
    const options = { freshMs: 300, onError: () => {} };
    await cut.cache('rates', () => link.set('cut'), options).get('EUR');
    await sleep(env, 30_000);
    link.set('pass');
    const release = vi.spyOn(backend.leases, 'release');
    await cut.cache('other', () => 1, options).get('EUR');
    await sleep(env, 10);
    expect(release.mock.calls.map(([name]) => name)).toContain('cache/rates/EUR');
    await cut.close();
  }));

test('a value ages while an unresponsive backend is storing it', () =>
  simulated(async (_shared, env, backend) => {
    const link = new PortLink();
    const cut = new Coordinator(link.before<never>(backend), env);
    let loads = 0;
    const load = (): number => {
      if (loads === 0) link.set('hold');
      return ++loads;
    };
    const cache = cut.cache('rates', load, { freshMs: 1000, onError: () => {} });
    expect(await cache.get('EUR')).toBe(1);
    await sleep(env, 800);
    expect(await cache.get('EUR')).toBe(2);
    link.set('pass');
    await cut.close();
  }));

test('only one instance takes over from one that crashes at the end of a long load', () =>
  simulated(async (_shared, env, backend) => {
    const link = new PortLink();
    const load = vi.fn(() => sleep(env, 29_500).then(() => 1));
    const get = (shared: Coordinator) =>
      shared.cache('rates', load, { freshMs: 60_000, loadMs: 30_000, onError() {} }).get('EUR');
    void get(new Coordinator(link.before<never>(backend), env));
    void sleep(env, 29_000).then(() => link.set('cut'));
    await sleep(env, 10);
    expect(await Promise.all([1, 2].map(() => get(new Coordinator(backend, env))))).toEqual([1, 1]);
    expect(load).toHaveBeenCalledTimes(2);
  }));

test.each(['not-prepared', 'invalid-argument'] as const)(
  'a cache whose backend fails with %s keeps working, with one warning',
  (code) =>
    simulated(async (shared, _env, backend) => {
      using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
      backend.leases.acquire = () => Promise.reject(new EngineError(code, 'call prepare()'));
      const open = () => shared.cache('rates', String, { freshMs: 1000 });
      expect([await open().get('a'), await open().get('b')]).toEqual(['a', 'b']);
      expect(warn.mock.calls).toEqual([[expect.stringContaining('call prepare()'), { code: 'QUORATE_CACHE' }]]);
    }),
);

test('during an outage, only the first calls wait for the backend', () =>
  withInstances(1, async (env, { shared, link }) => {
    const cache = shared.cache('c', (key) => key, { freshMs: 60_000, onError() {} });
    await cache.get('hit');
    link.set('hold');
    for (let i = 0; i < 4; i++) await cache.get(`first ${i}`);
    const since = env.clock.monotonic();
    for (let i = 0; i < 20; i++) await Promise.all([cache.get(`later ${i}`), cache.get('hit')]);
    expect(env.clock.monotonic() - since).toBeLessThan(500);
    link.set('pass');
  }));
