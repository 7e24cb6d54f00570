import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** Long enough for the first election after a start. */
const WAIT_MS = 3000;
const POLL_MS = 20;

/** Resolves when `condition` becomes false, or after three seconds. */
export async function waitWhile(
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
  condition: () => boolean,
): Promise<void> {
  const until = Instant.add(clock.monotonic(), WAIT_MS);
  do await new Promise<void>((resolve) => timers.at(Instant.add(clock.monotonic(), POLL_MS), resolve));
  while (condition() && clock.monotonic() < until);
}
