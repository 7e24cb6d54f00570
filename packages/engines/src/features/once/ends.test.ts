import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Claim } from './claims.ts';

test.each([true, false])(
  'answers end; by a second question only unless the engine sets ends with a write: %s',
  (ttlApplied) =>
    simulated(async (shared, env, { records }) => {
      const [put, expire] = [records.put.bind(records), vi.spyOn(records, 'expire')];
      if (!ttlApplied) records.put = (key, value, revision, under) => put(key, value, revision, under);
      const claim = () => shared.claim('request', 'f', undefined, 1000, 'broken off');
      await shared.once('k', () => 'old', { keepMs: 1000 });
      await ((await claim()) as Claim).keep('old');
      expect(expire).toHaveBeenCalledTimes(ttlApplied ? 0 : 3);
      await sleep(env, 1001);
      expect(await shared.once('k', () => 'new', { keepMs: 1000 })).toBe('new');
      expect(await claim()).toHaveProperty('keep');
    }),
);
