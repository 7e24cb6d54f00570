import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const FAULTS_MS = 20_000;
/** One key per second, until well after the faults have ended. */
const KEYS = 30;
/** No pause of a process lasts until this key. */
const FIRST_CALM_KEY = 25;

/**
 * Checks that all callers get the same result for a key, and that without faults its work runs once. Returns how often
 * work was repeated after a crash or a lost lease.
 */
export async function onceInTrouble(seed: bigint): Promise<number> {
  const results = Array.from({ length: KEYS }, () => new Set<number>());
  const runs = results.map(() => 0);
  const finished = new Set<string>();
  await troubledWorld({
    seed,
    troubleMs: FAULTS_MS,
    async main(shared, env, name, nowMs) {
      for (let key = 0; key < KEYS;) {
        await sleep(env, Math.max(50, key * 1000 - nowMs()));
        const work = async (): Promise<number> => {
          const attempt = ++runs[key]!;
          await sleep(env, 400);
          return attempt;
        };
        try {
          results[key]!.add(await shared.once(`${key}`, work, { ttlMs: 1000 }));
          key += 1;
        } catch (error) {
          if (!(error instanceof EngineError && (error.retryable || error.code === 'lease-lost'))) throw error;
        }
      }
      finished.add(name);
      await new Promise(() => {});
    },
    until: () => finished.size === 3,
  });
  expect(finished.size, `seed ${seed}: processes that got all results`).toBe(3);
  expect(
    results.map(({ size }) => size),
    `seed ${seed}: distinct results per key`,
  ).toEqual(results.map(() => 1));
  expect(Math.max(...runs.slice(FIRST_CALM_KEY)), `seed ${seed}: runs per key without faults`).toBe(1);
  return runs.reduce((sum, times) => sum + times - 1, 0);
}
