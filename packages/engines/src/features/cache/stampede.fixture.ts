import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';

/** Checks that readers in all processes cause only a few loads. */
export async function cacheInTrouble(seed: bigint): Promise<void> {
  let [loads, answers] = [0, 0];
  await troubledWorld({
    seed,
    troubleMs: 60_000,
    async main(shared, env) {
      const random = env.random.stream('readers');
      const load = async (): Promise<number> => {
        loads += 1;
        await sleep(env, random.below(100));
        return loads;
      };
      const cache = shared.cache('a', load, { freshMs: 2000, staleMs: 1000, loadMs: 3000 });
      const read = async (): Promise<void> => {
        for (;;) {
          await sleep(env, random.below(100));
          await cache.get('x');
          answers += 1;
        }
      };
      await Promise.all([read(), read(), read()]);
    },
    until: () => true,
  });
  // One load every two seconds, and one more for each lost request.
  const what = `seed ${seed}: ${loads} loads, ${answers} answers`;
  expect([loads > 15, loads < 100, answers > 1000], what).toEqual([true, true, true]);
}
