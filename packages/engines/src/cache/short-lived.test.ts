import { expect, test } from 'vitest';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test.each([1, 50])('nobody fails to get a value that takes a second, and is fresh for %i ms', (freshMs) =>
  simulated(async (shared, env) => {
    const random = env.random.stream('loads');
    const load = (): Promise<string> => pause(env, 900 + random.below(300)).then(() => 'rate');
    const instances = [1, 2, 3, 4, 5].map(async () => {
      const cache = shared.cache('rates', load, { freshMs, loadMs: 2000 });
      for (let i = 0; i < 100; i++)
        expect(await pause(env, 1 + random.below(20)).then(() => cache.get('a'))).toBe('rate');
    });
    await Promise.all(instances);
  }),
);
