import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { World } from '@quorate/sim/world';

type Sleep = (ms: number) => Promise<void>;

/** Runs `work` in a simulated process, in virtual time, and returns its result. */
export function simulated<T>(work: (env: Env, sleep: Sleep) => Promise<T>, withinMs = 3_600_000): Promise<T> {
  const world = new World({ seed: 3n });
  const result = new Promise<T>((resolve, reject) => {
    world.node('a').start((env) => {
      const sleep: Sleep = (ms) =>
        new Promise((wake) => void env.timers.at(Instant.add(env.clock.monotonic(), ms), wake));
      work(env, sleep).then(resolve, reject);
    });
  });
  return world.settle(result, withinMs);
}
