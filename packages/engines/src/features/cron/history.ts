import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { readableError, readableText } from '../../runtime/values/values.ts';
import type { JobOutcome, JobRecord, StoredRun } from './job-record.ts';

/** One scheduled run of a job and its outcome. */
export interface JobRun {
  /** The time for which the run was scheduled. */
  readonly scheduledAt: Date;
  /** If this run replaces missed ones, the scheduled time of the first of them. */
  readonly missedSince?: Date;
  /** When the last attempt started. Undefined if the run was missed. */
  readonly startedAt?: Date;
  /** When the last attempt ended. */
  readonly endedAt?: Date;
  /** The number of attempts so far. */
  readonly attempts: number;
  /** How often a shutdown has interrupted the run, if at all. Interruptions are not included in `attempts`. */
  readonly interruptions?: number;
  /**
   * The state of the run. After a crash it stays `running` until another instance notices. `retrying` with 0 `attempts`
   * means that `runNow()` has requested it.
   */
  readonly outcome: JobOutcome;
  /** The error message of the last failed attempt. */
  readonly error?: string;
  /** The class name, stack and causes of that error. Only the three latest failed runs keep them. */
  readonly errorDetails?: ErrorDetails;
}

/** Returns the runs of a record, newest first. */
export function historyOf(record: JobRecord | undefined): readonly JobRun[] {
  return (record?.runs ?? []).map(toJobRun).reverse();
}

export function toJobRun(run: StoredRun): JobRun {
  const { scheduledAt, missedSince, startedAt, endedAt, attempts, interruptions, outcome, error, errorDetails } = run;
  return {
    scheduledAt: new Date(scheduledAt),
    ...(missedSince !== undefined && { missedSince: new Date(missedSince) }),
    ...(startedAt !== undefined && { startedAt: new Date(startedAt) }),
    ...(endedAt !== undefined && { endedAt: new Date(endedAt) }),
    attempts,
    ...(interruptions !== undefined && { interruptions }),
    outcome,
    ...(error !== undefined && { error: readableText(error) }),
    ...(errorDetails !== undefined && { errorDetails: readableError(errorDetails) }),
  };
}
