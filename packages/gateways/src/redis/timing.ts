import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';

/** Long enough for the first election after a start. */
const WAIT_MS = 3000;
const POLL_MS = 20;

/** Resolves when `condition` becomes false, or after `timeoutMs`. */
export async function waitWhile(
  env: Pick<Env, 'clock' | 'timers'>,
  condition: () => boolean,
  timeoutMs: number = WAIT_MS,
): Promise<void> {
  const deadline = Instant.add(env.clock.monotonic(), timeoutMs);
  while (condition() && env.clock.monotonic() < deadline) await sleep(env, POLL_MS);
}
