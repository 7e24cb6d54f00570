import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('separate semaphore objects with one name send no more requests than a shared one', async () => {
  const requests = (isKept: boolean): Promise<number> =>
    simulated(async (shared, env, { leases }) => {
      const own = leases.acquire.bind(leases);
      const acquire = vi
        .spyOn(leases, 'acquire')
        .mockImplementation((request) => sleep(env, 2).then(() => own(request)));
      const make = () => shared.semaphore('reports', { size: 20 });
      const kept = make();
      await Promise.all(Array.from({ length: 200 }, () => (isKept ? kept : make()).run(() => sleep(env, 50))));
      return acquire.mock.calls.length;
    });
  expect(await requests(false)).toBe(await requests(true));
});

test('a permit whose request failed in an outage is requested again while the other stays held', () =>
  simulated(async (shared, env, engine) => {
    await new Coordinator(engine, env).semaphore('x', { size: 2 }).acquire();
    const semaphore = shared.semaphore('x', { size: 2 });
    const own = await semaphore.acquire();
    await expect(semaphore.acquire({ waitMaxMs: 100 })).rejects.toThrow('another process holds it');
    const waiting = semaphore.run(() => 'admitted', { waitMaxMs: 30_000 });
    await sleep(env, 1000);
    const acquire = engine.leases.acquire.bind(engine.leases);
    engine.leases.acquire = () => Promise.reject(new EngineError('unavailable', 'away'));
    await own.release();
    await sleep(env, 20_000);
    engine.leases.acquire = acquire;
    expect(await waiting).toBe('admitted');
  }));

test.each(['read', 'write'] as const)(
  'a caller waiting to %s behind the gate continues after a long outage',
  (access) =>
    simulated(async (shared, env, engine) => {
      const reader = await new Coordinator(engine, env)
        .readWriteLock('x', { readersMax: 1, ttlMs: 600_000 })
        .read.acquire();
      const waiting = shared.readWriteLock('x', { readersMax: 1 })[access].run(() => 'admitted');
      await sleep(env, 1000);
      const away = new EngineError('unavailable', 'away');
      const spies = (['acquire', 'renew'] as const).map((call) =>
        vi.spyOn(engine.leases, call).mockRejectedValue(away),
      );
      await sleep(env, 30_000);
      for (const spy of spies) spy.mockRestore();
      await reader.release();
      expect(await waiting).toBe('admitted');
    }),
);
