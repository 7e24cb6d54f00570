import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';

test.each([1, 50])('nobody fails to get a value that takes a second, and is fresh for %i ms', (freshMs) =>
  simulated(async (shared, env) => {
    const random = env.random.stream('loads');
    const load = (): Promise<string> => sleep(env, 900 + random.below(300)).then(() => 'rate');
    const instances = [1, 2, 3, 4, 5].map(async () => {
      const cache = shared.cache('rates', load, { freshMs, loadMs: 2000 });
      for (let i = 0; i < 100; i++)
        expect(await sleep(env, 1 + random.below(20)).then(() => cache.get('a'))).toBe('rate');
    });
    await Promise.all(instances);
  }),
);

test('instances that have waited for a value take it, though it is fresh for a millisecond', () =>
  simulated(async (_shared, env, engine) => {
    let loads = 0;
    const load = (): Promise<number> => sleep(env, 500).then(() => ++loads);
    const caches = [1, 2, 3, 4].map(() => new Coordinator(engine, env).cache('rates', load, { freshMs: 1 }));
    for (const round of [1, 2]) {
      const got = caches.map((cache, i) => sleep(env, 10 + 23 * i).then(() => cache.get('a')));
      expect(await Promise.all(got)).toEqual(Array(4).fill(round));
    }
  }));
