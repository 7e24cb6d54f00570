import { once } from 'node:events';
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test.each(['acquires it again', 'renews another'])(
  'a release that failed in an outage is retried when the process %s',
  (how) =>
    simulated(async (shared, env, engine) => {
      const release = engine.leases.release.bind(engine.leases);
      const lock = shared.lock('x', { ttlMs: 600_000 });
      if (how === 'renews another') await shared.lock('other').acquire();
      await lock.run(() => {
        engine.leases.release = () => Promise.reject(new EngineError('unavailable', 'away'));
      });
      engine.leases.release = release;
      if (how === 'renews another') await sleep(env, 4000);
      else await lock.run(() => {}, { waitMaxMs: 1000 });
      expect(await shared.locks('x')).toEqual([]);
      await shared.close({ timeoutMs: 1 });
    }),
);

test.each([0, 60_000])(
  'a lost lease that the backend still has is released after its work ends, even %i ms later',
  (awayMs) =>
    simulated(async (shared, env, { leases }) => {
      const acquire = leases.acquire.bind(leases);
      const away = (): Promise<never> => Promise.reject(new EngineError('unavailable', 'away'));
      Object.assign(leases, { isTimeFixed: true, renew: away });
      leases.acquire = (request) => acquire({ ...request, ttlMs: 600_000 });
      const lock = shared.lock('x');
      const held = await lock.acquire();
      await sleep(env, 10_000);
      await shared.lock('other').run(() => {});
      expect([held.signal.aborted, (await shared.locks('x')).length]).toEqual([true, 1]);
      await held.release();
      await sleep(env, awayMs);
      expect(await lock.run(() => 'again', { waitMaxMs: 1000 })).toBe('again');
    }),
);

test.each<[string, (shared: Coordinator) => Promise<unknown>]>([
  ['a lock', (shared) => shared.lock('x').run(({ signal }) => once(signal, 'abort'))],
  ['a registration', (shared) => shared.register('web', {}, { id: 'one' })],
])('close() releases the lost lease of %s if the backend still has it', (_what, hold) =>
  simulated(async (_shared, env, engine) => {
    const shared = new Coordinator<never>(engine, env);
    const { leases } = engine;
    const acquire = leases.acquire.bind(leases);
    const away = (): Promise<never> => Promise.reject(new EngineError('unavailable', 'away'));
    Object.assign(leases, { isTimeFixed: true, renew: away });
    leases.acquire = (request) => acquire({ ...request, ttlMs: 600_000 });
    await Promise.allSettled([hold(shared), sleep(env, 15_000)]);
    expect(await leases.held('')).toHaveLength(1);
    await shared.close();
    expect(await leases.held('')).toEqual([]);
  }),
);

test('a lost worker id that the backend still has is released, so that it can be acquired again', () =>
  simulated(async (shared, env, { leases }) => {
    const [acquire, renew] = [leases.acquire.bind(leases), leases.renew.bind(leases)];
    const away = (): Promise<never> => Promise.reject(new EngineError('unavailable', 'away'));
    Object.assign(leases, { isTimeFixed: true, renew: away });
    leases.acquire = (request) => acquire({ ...request, ttlMs: 600_000 });
    await using ids = await shared.ids('orders', { ttlMs: 10_000, processesMax: 1 });
    while (ids.worker !== undefined) await sleep(env, 100);
    leases.renew = renew;
    await sleep(env, 10_000);
    expect(ids.next()).toMatch(/^\d+$/);
  }));

test.each(['unknown', 'not-applied'] as const)(
  'an acquisition whose first request had the outcome %s reports that, whatever the last one had',
  (first) =>
    simulated(async (shared, _env, { leases }) => {
      let asked = 0;
      leases.acquire = () =>
        Promise.reject(
          asked++ === 0 ? new EngineError('unavailable', 'away', { outcome: first }) : new EngineError('refused', 'no'),
        );
      await expect(shared.lock('x').tryAcquire()).rejects.toMatchObject({ message: 'no', outcome: first });
    }),
);
