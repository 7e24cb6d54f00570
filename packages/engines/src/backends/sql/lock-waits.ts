/**
 * How a migration waits for the lock of a table. While it waits, every later query on that table waits behind it. So it
 * gives up soon, and pauses for longer each time, in case the holder is a backup that lasts for hours.
 */

/** Above the second after which PostgreSQL cancels an autovacuum that is in the way. */
export const LOCK_WAIT_MAX_MS = 1500;
export const PAUSE_MIN_MS = 2000;
export const PAUSE_MAX_MS = 16_000;

/** The pause after a step has failed to get its lock for the `count`th time in a row. */
export const pauseAfter = (count: number): number => Math.min(PAUSE_MIN_MS * 2 ** (count - 1), PAUSE_MAX_MS);
