import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

test('callers who each make their own semaphore ask the engine no more than those who share one', async () => {
  const questions = (isKept: boolean): Promise<number> =>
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
  expect(await questions(false)).toBe(await questions(true));
});
