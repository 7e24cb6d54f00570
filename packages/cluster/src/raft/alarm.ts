import type { Env } from '@quorate/env';
import { EarliestTimer } from '@quorate/env/async';

/**
 * A timer that is this late indicates an event-loop pause. Pending messages then get a turn before timeouts are
 * checked.
 */
const STALL_MS = 30;

/** Returns the timer for the deadlines of all groups. It may fire early, so `ring` checks what is due. */
export function createAlarm(env: Env, ring: () => void): EarliestTimer {
  return new EarliestTimer(env, (armedFor) => {
    if (env.clock.monotonic() - armedFor > STALL_MS) env.tasks.defer(ring);
    else ring();
  });
}
