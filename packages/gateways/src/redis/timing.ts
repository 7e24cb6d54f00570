import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** Long enough for the first election after a start. */
const WAIT_MS = 3000;
const POLL_MS = 20;

export function sleep({ clock, timers }: Pick<Env, 'clock' | 'timers'>, ms: number): Promise<void> {
  return new Promise((resolve) => timers.at(Instant.add(clock.monotonic(), ms), resolve));
}

/** Resolves after the event loop has handled pending input. */
export function nextTurn({ tasks }: Pick<Env, 'tasks'>): Promise<void> {
  return new Promise((resolve) => tasks.defer(resolve));
}

/** Resolves when `condition` becomes false, or after `timeoutMs`. */
export async function waitWhile(
  env: Pick<Env, 'clock' | 'timers'>,
  condition: () => boolean,
  timeoutMs: number = WAIT_MS,
): Promise<void> {
  const deadline = Instant.add(env.clock.monotonic(), timeoutMs);
  while (condition() && env.clock.monotonic() < deadline) await sleep(env, POLL_MS);
}
