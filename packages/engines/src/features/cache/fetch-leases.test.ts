import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { PortLink } from '../../conformance/index.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test.each(['arrived', 'was lost'])(
  'nobody waits for the lease of one whom the engine left just after it gave that, whose answer %s',
  (end) =>
    simulated(async (shared, env, engine) => {
      const [link, acquire] = [new PortLink(), engine.leases.acquire.bind(engine.leases)];
      const cut = new Coordinator(link.before<never>(engine), env);
      engine.leases.acquire = (request) => {
        engine.leases.acquire = acquire;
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

test('the lease of a fetch that an outage has outlasted is given back with the next question, should it be there', () =>
  simulated(async (_shared, env, engine) => {
    const link = new PortLink();
    const cut = new Coordinator(link.before<never>(engine), env);
    const options = { freshMs: 300, onError: () => {} };
    await cut.cache('rates', () => link.set('cut'), options).get('EUR');
    await sleep(env, 30_000);
    link.set('pass');
    const release = vi.spyOn(engine.leases, 'release');
    await cut.cache('other', () => 1, options).get('EUR');
    await sleep(env, 10);
    expect(release.mock.calls.map(([name]) => name)).toContain('cache/rates/EUR');
    await cut.close();
  }));

test('a value grows older while a silent engine is to store it', () =>
  simulated(async (_shared, env, engine) => {
    const link = new PortLink();
    const cut = new Coordinator(link.before<never>(engine), env);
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

test('only one fetches in place of who dies at the end of a long fetch, though he takes as long', () =>
  simulated(async (_shared, env, engine) => {
    const link = new PortLink();
    const load = vi.fn(() => sleep(env, 29_500).then(() => 1));
    const get = (shared: Coordinator) =>
      shared.cache('rates', load, { freshMs: 60_000, loadMs: 30_000, onError() {} }).get('EUR');
    void get(new Coordinator(link.before<never>(engine), env));
    void sleep(env, 29_000).then(() => link.set('cut'));
    await sleep(env, 10);
    expect(await Promise.all([1, 2].map(() => get(new Coordinator(engine, env))))).toEqual([1, 1]);
    expect(load).toHaveBeenCalledTimes(2);
  }));
