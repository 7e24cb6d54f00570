import type { BackoffOptions } from '@quorate/patterns/resilience';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { ScheduleOptions } from './calendar.ts';
import type { JobRun } from './history.ts';
import type { MissedRunPolicy } from './job-record.ts';

/**
 * Options of `shared.job()`. A failed run is retried with exponential backoff: `baseMs` is the first delay (default
 * 10,000), and `capMs` the longest (default 600,000).
 */
export interface JobOptions extends ScheduleOptions, LockOptions, Pick<BackoffOptions, 'baseMs' | 'capMs'> {
  /** Which missed runs to make up: `last`, `all` or `none`. Default `last`. */
  readonly missed?: MissedRunPolicy;
  /**
   * Maximum number of attempts per run, up to 1,000. Failures and crashes count; interruptions by `close()` or `stop()`
   * do not. With 1, a run never starts twice, for any reason. Default 3.
   */
  readonly attemptsMax?: number;
  /**
   * Timeout of an attempt, in milliseconds. Its signal then aborts, and it fails unless the handler still resolves. A
   * handler that has not ended after another `ttlMs` is abandoned, and the job may run concurrently with it. None by
   * default.
   */
  readonly runMaxMs?: number;
  /**
   * Maximum number of concurrent runs on this instance among all jobs with the same `runningMax`. If many jobs are due
   * together, set it below the size of your connection pool. Unlimited by default.
   */
  readonly runningMax?: number;
  /** Number of runs kept in the history; fewer if the record would be too large for the backend. Default 50. */
  readonly historyMax?: number;
  /** Receives each failed run and each permanent backend error. By default, a process warning is emitted. */
  readonly onError?: (error: unknown, run?: JobRun) => void;
}

/** The argument of a job's handler. */
export interface JobContext<Tx> {
  /** The scheduled time of this run, which can be earlier than its actual start. */
  readonly scheduledAt: Date;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * Aborts when the lock is lost, `runMaxMs` expires or the process shuts down. Reject then, unless the work is
   * complete.
   */
  readonly signal: AbortSignal;
  /** The job's lock. Use `held.guard(tx)` or `held.token` to fence writes. */
  readonly held: LockHandle<Tx>;
}

/** The work of a job. The run succeeds if it resolves, and fails if it throws or rejects. */
export type JobHandler<Tx> = (turn: JobContext<Tx>) => unknown;

type Checked = Record<'attemptsMax' | 'historyMax' | 'baseMs' | 'capMs' | 'runningMax', number> & {
  missed: MissedRunPolicy;
};

/** With their defaults. */
export function checked(options: JobOptions): Checked {
  const { missed = 'last', attemptsMax = 3, historyMax = 50, capMs = 600_000 } = options;
  const { baseMs = Math.min(10_000, capMs) } = options;
  if (!['last', 'all', 'none'].includes(missed))
    throw invalid(`missed must be 'last', 'all' or 'none', not ${shown(missed)}`);
  for (const [what, value] of Object.entries({ attemptsMax, historyMax }))
    if (!Number.isInteger(value) || value < 1 || value > 1000)
      throw invalid(`${what} must be an integer from 1 to 1000, not ${shown(value)}`);
  for (const [what, value] of Object.entries({ baseMs, capMs }))
    if (!(value >= 0) || (what === 'baseMs' && value === Number.POSITIVE_INFINITY))
      throw invalid(`${what} must be a number >= 0, not ${shown(value)}`);
  const { runningMax = Number.POSITIVE_INFINITY } = options;
  if (Math.floor(runningMax) !== runningMax || runningMax < 1)
    throw invalid(`runningMax must be an integer >= 1, not ${shown(runningMax)}`);
  return { missed, attemptsMax, historyMax, baseMs, capMs, runningMax };
}
