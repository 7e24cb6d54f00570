import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

type Use = (shared: Coordinator, work: () => Promise<unknown>) => Promise<unknown>;

const USES: Record<string, Use> = {
  'lock.run': (shared, work) => shared.lock('stock').run(work),
  'lock.acquire': async (shared, work) => {
    await using _ = await shared.lock('stock').acquire();
    await work();
  },
  lockAll: (shared, work) => shared.lockAll(['stock']).run(work),
  reader: (shared, work) => shared.readWriteLock('stock').read.run(work),
  writer: (shared, work) => shared.readWriteLock('stock').write.run(work),
  semaphore: (shared, work) => shared.semaphore('stock', { size: 2 }).run(work),
};

test.each(Object.entries(USES))('a loss during %s is reported, counted and visible to other instances', (_, use) =>
  simulated(async (other, env, backend) => {
    const onWarning = vi.fn();
    const shared = new Coordinator(backend, env, undefined, { onWarning });
    await use(shared, () => sleep(env, 20_000));
    expect([onWarning.mock.calls, await other.lostLocks()]).toEqual([[], []]);
    vi.spyOn(backend.leases, 'renew').mockResolvedValue(false);
    for (let i = 0; i < 2; i++) await use(shared, () => sleep(env, 11_000));
    await shared.close();
    expect(onWarning).toHaveBeenCalledWith({
      code: 'QUORATE_LOCK',
      message: expect.stringContaining('stock was lost'),
    });
    expect(await other.lostLocks()).toEqual([{ name: 'stock', count: 2, lastAt: expect.any(Date) }]);
  }),
);

test('a lost leadership is reported too', () =>
  simulated(async (other, env, backend) => {
    const shared = new Coordinator(backend, env, undefined, { onWarning() {} });
    vi.spyOn(backend.leases, 'renew').mockResolvedValueOnce(false);
    await shared.election('leader').run(() => sleep(env, 11_000));
    expect(await other.lostLocks()).toMatchObject([{ name: 'leader', count: 1 }]);
  }));

test('a loss during an outage is recorded afterwards, and the list is bounded', () =>
  simulated(async (other, env, backend) => {
    const shared = new Coordinator(backend, env, undefined, { onWarning() {} });
    const down = new EngineError('unavailable', 'down');
    const spies = [
      vi.spyOn(backend.leases, 'renew').mockRejectedValue(down),
      vi.spyOn(backend.records, 'get').mockRejectedValue(down),
    ];
    await Promise.all(Array.from({ length: 80 }, (_, i) => shared.lock(`${i}`).run(() => sleep(env, 11_000))));
    await sleep(env, 1000);
    for (const spy of spies) spy.mockRestore();
    await shared.lock('next').run(() => sleep(env, 10));
    expect(await other.lostLocks()).toHaveLength(50);
  }));
