import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

const TROUBLE_MS = 20_000;
/** A key for each second, until well after the troubles. */
const KEYS = 30;
/** No pause reaches that far. */
const FIRST_CALM_KEY = 25;

/** All get one answer for a key, and without trouble its work is done once. Gives how often work was begun again, after a death or a lost lease. */
export async function onceInTrouble(seed: bigint): Promise<number> {
  const answers = Array.from({ length: KEYS }, () => new Set<number>());
  const begun = answers.map(() => 0);
  const finished = new Set<string>();
  await troubledWorld({
    seed,
    troubleMs: TROUBLE_MS,
    async main(shared, env, name, nowMs) {
      for (let key = 0; key < KEYS; ) {
        await sleep(env, Math.max(50, key * 1000 - nowMs()));
        const work = async (): Promise<number> => {
          const attempt = ++begun[key]!;
          await sleep(env, 400);
          return attempt;
        };
        try {
          answers[key]!.add(await shared.once(`${key}`, work, { ttlMs: 1000 }));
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
  expect(finished.size, `seed ${seed}: who got all answers`).toBe(3);
  expect(
    answers.map(({ size }) => size),
    `seed ${seed}: answers for each key`,
  ).toEqual(answers.map(() => 1));
  expect(Math.max(...begun.slice(FIRST_CALM_KEY)), `seed ${seed}: runs without trouble`).toBe(1);
  return begun.reduce((sum, times) => sum + times - 1, 0);
}
