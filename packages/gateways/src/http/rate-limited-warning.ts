import type { Log } from '@quorate/env';

/**
 * Returns a function that logs a warning on its 1st, 10th, 100th call and so on, so that clients cannot flood the log.
 */
export function rateLimitedWarning(log: Log): (message: string) => void {
  let turnedAway = 0;
  let toldAt = 1;
  return (message) => {
    turnedAway += 1;
    if (turnedAway < toldAt) return;
    toldAt *= 10;
    log.warn(message, { turnedAway });
  };
}
