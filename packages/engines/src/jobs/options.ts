import type { BackoffOptions } from '@quorate/patterns/resilience';
import { invalid, shown } from '../engine-error.ts';
import type { LockHandle } from '../lock/held.ts';
import type { LockOptions } from '../lock/lock.ts';
import type { ScheduleOptions } from './calendar.ts';
import type { JobRun } from './history.ts';
import type { MissedRunPolicy } from './job-record.ts';

/** `baseMs` and `capMs`: the pause before a failed run is repeated, at first and at most. Default 10 seconds, then twice as long each time, up to 10 minutes. */
export interface JobOptions extends ScheduleOptions, LockOptions, Pick<BackoffOptions, 'baseMs' | 'capMs'> {
  /** What to do about times at which no instance ran, or the run before was not over: run the `last` of them, the default, `all` one after another, or `none`. */
  readonly missed?: MissedRunPolicy;
  /** How often a run is tried at most, when it fails or its process vanishes. Who is closed or stopped at work does not count. 1: never begun twice, whatever happens. Default 3, at most 1,000. */
  readonly attemptsMax?: number;
  /**
   * How long a run may take: then its signal aborts, and it has failed unless it still resolves, which says that all is done. One that does not end within another `ttlMs`
   * has failed and is left to itself, and others may run the job beside it. Default: no end.
   */
  readonly runMaxMs?: number;
  /** It waits while so many jobs with the same `runningMax` run on this instance. For many that are due together and use the application's pool: fewer than that has connections. Default: no bound. */
  readonly runningMax?: number;
  /** How many runs are kept to be looked at; fewer when the engine takes no record of that size. Default 50. */
  readonly historyMax?: number;
  /** Told of each run that fails, and of errors of the engine that do not pass by themselves. Default: a warning of the process. */
  readonly onError?: (error: unknown, run?: JobRun) => void;
}

export interface JobContext<Tx> {
  /** The time for which it runs, not the one at which. */
  readonly scheduledAt: Date;
  /** 1 for the first. */
  readonly attempt: number;
  /** Aborts when another may run it, when `runMaxMs` is over, and when this process ends: reject then, unless all is done. */
  readonly signal: AbortSignal;
  /** For writes that nobody who was replaced may make: `held.guard(tx)`, `held.token`. */
  readonly held: LockHandle<Tx>;
}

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
      throw invalid(`${what} must be a whole number from 1 to 1000, not ${shown(value)}`);
  for (const [what, value] of Object.entries({ baseMs, capMs }))
    if (!(value >= 0) || (what === 'baseMs' && value === Number.POSITIVE_INFINITY))
      throw invalid(`${what} must be a number from 0 on, not ${shown(value)}`);
  const { runningMax = Number.POSITIVE_INFINITY } = options;
  if (Math.floor(runningMax) !== runningMax || runningMax < 1)
    throw invalid(`runningMax must be a whole number from 1 on, not ${shown(runningMax)}`);
  return { missed, attemptsMax, historyMax, baseMs, capMs, runningMax };
}
