import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/**
 * Resolves when the work finishes or after `forMs`, whichever is first. Leaves no timer behind to keep the process
 * alive.
 */
export async function within(env: Pick<Env, 'clock' | 'timers'>, forMs: number, work: Promise<unknown>): Promise<void> {
  let timer: Disposable | undefined;
  const over = new Promise<void>((resolve) => {
    timer = env.timers.at(Instant.add(env.clock.monotonic(), forMs), resolve);
  });
  try {
    await Promise.race([work, over]);
  } finally {
    timer?.[Symbol.dispose]();
  }
}

export function pause(env: Pick<Env, 'clock' | 'timers'>, forMs: number): Promise<void> {
  return new Promise((resolve) => env.timers.at(Instant.add(env.clock.monotonic(), forMs), resolve));
}
