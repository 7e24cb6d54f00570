import type { Env } from '@quorate/env';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';

/** The parts of the environment that the key-value API needs. With `tasks`, more reads share a request. */
export type KvEnv = Pick<Env, 'clock' | 'timers' | 'random'> & Partial<Pick<Env, 'tasks'>>;

/** Resolves after `ms`, or as soon as `signal` aborts. */
export function sleep(env: Pick<Env, 'clock' | 'timers'>, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const listener = {
      handleEvent(): void {
        timer[Symbol.dispose]();
        offAbort(signal, listener);
        resolve();
      },
    };
    const timer = env.timers.at(Instant.add(env.clock.monotonic(), ms), listener.handleEvent);
    onAbort(signal, listener);
  });
}
