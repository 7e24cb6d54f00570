import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { EngineError } from '../errors/engine-error.ts';

test('a failed release is reported, whatever shape the results of Promise.allSettled have', () =>
  simulated(async (shared, _env, { leases }) => {
    const held = await shared.lockAll(['a', 'b']).acquire();
    const allSettled = Promise.allSettled.bind(Promise);
    using other = vi.spyOn(Promise, 'allSettled');
    other.mockImplementation(async (all) => (await allSettled(all)).map(() => ({}) as never));
    vi.spyOn(leases, 'release').mockRejectedValue(new EngineError('refused', 'no'));
    await expect(held.release()).rejects.toThrow('no');
  }));
