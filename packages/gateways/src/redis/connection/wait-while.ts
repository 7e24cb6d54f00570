import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** At a start, the first election is over by then. */
const WAIT_MS = 3000;
const POLL_MS = 20;

/** A new client waits a little for a node that does not know its users yet. */
export async function waitWhile(
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
  condition: () => boolean,
): Promise<void> {
  const until = Instant.add(clock.monotonic(), WAIT_MS);
  do await new Promise<void>((resolve) => timers.at(Instant.add(clock.monotonic(), POLL_MS), resolve));
  while (condition() && clock.monotonic() < until);
}
