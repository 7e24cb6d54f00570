/** The intervals of the job scheduler. */
import { Backoff } from '@quorate/patterns/resilience';

/** The job's record is read this long before a run, which also makes the pool open its connections. */
export const AHEAD_MS = 1000;
/** How long a reading of the server's clock is reused. */
export const FRESH_MS = 200;
/** The longest timer. Clocks can be adjusted and machines can sleep, so the schedule is checked at least this often. */
export const LOOK_MS = 60_000;
/** An instance that has lost a run to another waits at least this long before it checks for the next. */
export const OTHERS_TURN_MS = 1000;
/** It waits at most this long, however long the lease: the other run may have failed or been released. */
export const OTHERS_TURN_MAX_MS = 10_000;
/** The delays between retries of a failed request. */
export const AGAIN: Backoff = new Backoff({ baseMs: 100, capMs: 5000, jitter: { kind: 'equal' } });
/** The time allowed after an outage for a request to time out and for the client to reconnect. */
export const TELLING_MS = 8000;
