import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { Coordinator } from '../../coordinator.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const refuse = (): Promise<never> => Promise.reject(new EngineError('refused', 'no right'));

test.each<[string, (shared: Coordinator) => Promise<unknown>]>([
  ['lockAll', (shared) => shared.lockAll(['ann', 'bob']).acquire()],
  ['a reader', (shared) => shared.readWriteLock('stock').read.acquire()],
])('%s that is refused half way says not-applied only when nothing stays taken', async (_, takeParts) => {
  for (const stays of [false, true])
    await simulated(async (shared, _env, { leases }) => {
      const acquire = leases.acquire.bind(leases);
      leases.acquire = (asked) => {
        leases.acquire = refuse;
        return acquire(asked);
      };
      if (stays) leases.release = refuse;
      const outcome = stays ? 'unknown' : 'not-applied';
      await expect(takeParts(shared)).rejects.toMatchObject({ code: 'refused', outcome });
      expect(await shared.locks()).toHaveLength(Number(stays));
    });
});
