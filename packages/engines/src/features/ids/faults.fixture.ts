import { expect } from 'vitest';
import { troubledWorld } from '../../backends/memory/faulty-world.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Checks that no id is generated twice, and that every process recovers. Returns the number of ids. */
export async function idsUnderFaults(seed: bigint): Promise<number> {
  const made = new Set<string>();
  const twice: string[] = [];
  const recovered = new Set<string>();
  let isCalm = false;
  const troubleMs = 60_000;
  const { world } = await troubledWorld({
    seed,
    troubleMs,
    async main(shared, env, name) {
      const ids = await shared.ids('x', { processesMax: 4, ttlMs: 1000 });
      for (;;) {
        try {
          const id = ids.next();
          if (made.has(id)) twice.push(id);
          made.add(id);
          if (isCalm) recovered.add(name);
        } catch (error) {
          if (!(error instanceof EngineError && error.retryable)) throw error;
        }
        await sleep(env, 50);
      }
    },
    until: () => {
      isCalm = true;
      return recovered.size === 3;
    },
  });
  expect(world.nowMs, `seed ${seed}`).toBeLessThan(troubleMs + 600_000);
  expect(twice, `seed ${seed}`).toEqual([]);
  return made.size;
}
