import { expect, test } from 'vitest';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';
import type { Claim } from './claims.ts';

test.each([undefined, 'broken off'])(
  'answers that stand in a long queue do not make it ever longer: %s',
  (unfinished) =>
    simulated(async (shared, env, { records }) => {
      const keys = Array.from({ length: 500 }, (_, i) => `k${i}`);
      const claim = (key: string) => shared.claim(key, 'f', undefined, undefined, unfinished);
      const claims = (await Promise.all(keys.map(claim))) as Claim[];
      const put = records.put.bind(records);
      let [queue, writes] = [Promise.resolve(), 0];
      records.put = (...given) => {
        writes += 1;
        queue = queue.then(() => pause(env, 40));
        return queue.then(() => put(...given));
      };
      await Promise.allSettled(claims.map((each) => each.keep('paid')));
      await pause(env, 60_000);
      expect(writes).toBeLessThan(700);
      expect(new Set(await Promise.all(keys.map(claim)))).toEqual(new Set(['paid']));
    }),
);
