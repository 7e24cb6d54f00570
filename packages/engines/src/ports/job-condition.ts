/** Lets a caller change only the jobs that it has seen. See docs/decisions/0059-dashboard-actions-and-problems.md. */
import type { QueueJobState } from './job-states.ts';

/**
 * Limits a change to some jobs. The store checks it atomically with the change of each job, and treats a job that does
 * not meet it like one that does not exist. Times are whole milliseconds, and are compared with those that `get`
 * returns.
 */
export interface JobCondition {
  /** The job is in one of these states. */
  readonly states: readonly QueueJobState[];
  /** It was added at this time or earlier. */
  readonly addedUntilMs?: number | undefined;
  /** If it has finished, it did so at this time or earlier. */
  readonly finishedUntilMs?: number | undefined;
}

interface JobTimes {
  readonly state: QueueJobState;
  readonly addedAtMs: number;
  readonly finishedAtMs: number | undefined;
}

/** Whether a job meets a condition. Without a condition, every job does. */
export function meets({ state, addedAtMs, finishedAtMs = 0 }: JobTimes, condition: JobCondition | undefined): boolean {
  if (condition === undefined) return true;
  const { states, addedUntilMs = Infinity, finishedUntilMs = Infinity } = condition;
  return states.includes(state) && Math.floor(addedAtMs) <= addedUntilMs && Math.floor(finishedAtMs) <= finishedUntilMs;
}
