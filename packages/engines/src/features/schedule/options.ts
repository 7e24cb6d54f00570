/** The options of stored schedules, and the views of them that the application gets. */
import type { ScheduleOptions } from '../calendar/calendar.ts';
import type { MissedRunPolicy } from '../calendar/missed.ts';
import type { JobOptionsFor } from '../queue-jobs/job-options.ts';

/** What a schedule starts, and when. Set either `cron` or `everyMs`. */
export interface ScheduleDefinition<I = unknown> extends ScheduleOptions, JobOptionsFor<'schedule'> {
  /** The input of each run, or the payload of each job: any value of up to 64 KiB. A job's default payload is null. */
  readonly input?: I;
  /** Which times to make up after a pause or a period without workers: `last`, `all` or `none`. Default `last`. */
  readonly missed?: MissedRunPolicy | undefined;
  /**
   * Whether to `skip` a time while the schedule's previous run or job is unfinished, or `allow` both. A stuck run is
   * unfinished, and a dead letter is not. With `skip`, the times that `missed: 'all'` makes up run one after another.
   * Default `skip`.
   */
  readonly overlap?: 'skip' | 'allow' | undefined;
  /** Up to 16 tags for each run, by which `find()` lists it. Only the schedules of a workflow can have them. */
  readonly tags?: readonly string[] | undefined;
}

/** Options of the methods of {@link Schedules} that concern one schedule. */
export interface ScheduleCallOptions<Tx = never> {
  /**
   * An open transaction of the application. A change takes effect only if it commits. If the schedule has changed
   * during a `repeatable read` transaction, the call rejects with the reason `serialization-failure`. Retry the
   * transaction.
   */
  readonly tx?: Tx | undefined;
}

/** Options of {@link Schedules.list}. */
export interface ScheduleListOptions {
  /** Lists only the schedules whose ids start with it. */
  readonly prefix?: string;
  /** The maximum number of schedules, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly cursor?: string | undefined;
}

/** What became of one scheduled time. */
export interface ScheduleOutcome {
  /** The scheduled time. */
  readonly scheduledAt: Date;
  /** When a worker handled it. */
  readonly at: Date;
  /** It has `started` a run or job, was `skipped` because of `overlap`, or was `missed` with `missed: 'none'`. */
  readonly outcome: 'started' | 'skipped' | 'missed';
  /** The id of the run or job that it started, or of the one that made it skip. */
  readonly id: string | undefined;
  /** The error of that run or job, if it has failed, is stuck or is a dead letter. It is not read with `tx`. */
  readonly failure?: string;
  /** The first of the earlier times that were left out in its favour. */
  readonly missedSince: Date | undefined;
}

/** A schedule, from {@link Schedules.get} or {@link Schedules.list}. */
export interface ScheduleInfo<I = unknown> extends ScheduleDefinition<I> {
  /** The id that it was stored under. */
  readonly id: string;
  /** Which missed times it makes up. */
  readonly missed: MissedRunPolicy;
  /** Whether its runs or jobs may overlap. */
  readonly overlap: 'skip' | 'allow';
  /** Whether `pause()` has stopped it. */
  readonly isPaused: boolean;
  /** Its next five times, or none while it is paused. The first is in the past until a worker has handled it. */
  readonly nextAt: readonly Date[];
  /** What became of its latest time. */
  readonly last: ScheduleOutcome | undefined;
  /** Why the time that is due cannot be started, or why the schedule keeps skipping. Workers keep trying. */
  readonly error: string | undefined;
}
