import type { Backend } from '../../ports/backend.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import { checkAbove, checkFunction, clampDuration, copyOf } from '../../runtime/validation/arguments.ts';
import type { Calendar, ScheduleOptions } from '../calendar/calendar.ts';
import { checkMissed, type MissedRunPolicy } from '../calendar/missed.ts';
import type { LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { ttlOn } from '../lock/ttl.ts';
import type { JobRun } from './history.ts';
import { CRON_OPTIONS } from './option-names.ts';

/** Options of `shared.cron()`. */
export interface JobOptions extends ScheduleOptions, LockOptions, StopOptions {
  /**
   * Which missed runs to make up: `last`, `all` or `none`. After a change of the times, at most those of the last
   * minute are made up. Default `last`.
   */
  readonly missed?: MissedRunPolicy;
  /**
   * Maximum number of attempts per run, up to 1,000. Failures and crashes count; interruptions by `close()` or `stop()`
   * do not, unless they follow an uncaught error. With 1, a run never starts twice, for any reason. Default 3.
   */
  readonly attemptsMax?: number;
  /**
   * Returns the delay in milliseconds after a run's nth failure, counted from 1. By default it starts at ten seconds
   * and doubles up to ten minutes.
   */
  readonly retryDelayMs?: ((failures: number, error: unknown) => number) | undefined;
  /**
   * Timeout of an attempt, in milliseconds. Its signal then aborts, and it fails unless the handler still resolves. A
   * handler that has not ended after another `ttlMs` is abandoned, and the job may run concurrently with it. None by
   * default.
   */
  readonly runMaxMs?: number;
  /**
   * An attempt that takes longer than this is reported as stalled, in milliseconds. It is not interrupted. Without
   * `runMaxMs`, the default is ten intervals of the schedule, but at least 10 minutes and at most an hour.
   */
  readonly warnAfterMs?: number;
  /**
   * Maximum number of concurrent runs on this instance among all jobs with the same `concurrentMax`. If many jobs are
   * due together, set it below the size of your connection pool. Unlimited by default.
   */
  readonly concurrentMax?: number;
  /** Number of runs kept in the history; fewer if the record would be too large for the backend. Default 50. */
  readonly historyMax?: number;
  /** Receives each failed run and each permanent backend error. By default, a warning is emitted. */
  readonly onError?: (error: unknown, run?: JobRun) => void;
}

/** Returns a copy of the defined options. */
export function checkJobOptions(options: JobOptions): JobOptions {
  const known = copyOf<JobOptions>(options ?? {}, CRON_OPTIONS);
  if (known.retryDelayMs !== undefined) checkFunction('retryDelayMs', known.retryDelayMs);
  return known;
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
export type JobHandler<Tx> = (run: JobContext<Tx>) => unknown;

/** The options of a job, validated and with their defaults. */
export interface JobSettings {
  readonly missed: MissedRunPolicy;
  readonly attemptsMax: number;
  readonly historyMax: number;
  readonly concurrentMax: number;
  readonly ttlMs: number;
  readonly timeoutMs: number;
  readonly runMaxMs: number | undefined;
  /** Undefined means {@link defaultStallMs}. */
  readonly stallMs: number | undefined;
}

/** The largest `attemptsMax` and `historyMax`. */
export const COUNT_MAX = 1000;

const STALL_INTERVALS = 10;
const STALL_MIN_MS = 600_000;
const STALL_MAX_MS = 3_600_000;

export function settingsOf(backend: Backend<unknown>, options: JobOptions): JobSettings {
  const { attemptsMax = 3, historyMax = 50, runMaxMs, warnAfterMs } = options;
  const { concurrentMax = Number.POSITIVE_INFINITY } = options;
  const missed = checkMissed(options.missed);
  for (const [what, value] of Object.entries({ attemptsMax, historyMax }))
    if (!Number.isInteger(value) || value < 1 || value > COUNT_MAX)
      throw invalid(`${what} must be an integer from 1 to ${COUNT_MAX}, not ${shown(value)}`);
  if (Math.floor(concurrentMax) !== concurrentMax || concurrentMax < 1)
    throw invalid(`concurrentMax must be an integer >= 1, not ${shown(concurrentMax)}`);
  for (const [what, value] of Object.entries({ runMaxMs, warnAfterMs }))
    if (value !== undefined) checkAbove(what, value, 0);
  const [ttlMs, timeoutMs] = [ttlOn(backend, options.ttlMs), options.timeoutMs ?? REQUEST_TIMEOUT_MS];
  // An attempt with a timeout is abandoned one TTL after it, and is reported as failed instead.
  const stallMs = warnAfterMs ?? (runMaxMs === undefined ? undefined : clampDuration(runMaxMs + 2 * ttlMs));
  return { missed, attemptsMax, historyMax, concurrentMax, ttlMs, timeoutMs, runMaxMs, stallMs };
}

/** The default of `warnAfterMs` for the run that was scheduled at `scheduledAt`. */
export function defaultStallMs(calendar: Calendar, scheduledAt: number): number {
  const intervalMs = (calendar.next(scheduledAt) ?? Number.POSITIVE_INFINITY) - scheduledAt;
  return Math.min(STALL_MAX_MS, Math.max(STALL_MIN_MS, STALL_INTERVALS * intervalMs));
}
