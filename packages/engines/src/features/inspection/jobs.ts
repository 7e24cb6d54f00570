import { recordsUnder } from '../../runtime/async/read-records.ts';
import type { Context } from '../../runtime/context.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { type ScheduleOptions, scheduleOf } from '../calendar/calendar.ts';
import { historyOf, type JobRun } from '../cron/history.ts';
import { dueAt, JOB_PREFIX, type JobRecord, type JobRules } from '../cron/job-record.ts';
import { defaultStallMs } from '../cron/options.ts';
import { decodeRecord } from '../cron/record-format.ts';
import { StoredRules } from '../cron/stored-rules.ts';

/** A job as listed by `shared.cronJobs()`. */
export interface JobStatus {
  /** The name of the job. */
  readonly name: string;
  /** Its recent runs, newest first. */
  readonly runs: readonly JobRun[];
  /** The schedule that was declared last: `cron` with `timeZone`, or `everyMs`. */
  readonly schedule?: ScheduleOptions;
  /**
   * When the next run or retry is due. A time in the past means that the job is still running, or that no instance has
   * declared it. Undefined if the job is paused or its schedule has ended.
   */
  readonly nextRunAt?: Date;
  /** Set while the job is paused. */
  readonly isPaused?: true;
  /** Set if the current attempt has been running for longer than `warnAfterMs`. */
  readonly isStalled?: true;
}

export async function listJobs(
  { env, backend, values }: Context<unknown>,
  timeoutMs?: number,
): Promise<readonly JobStatus[]> {
  const records = withTimeouts(env, backend.records, timeoutMs);
  const rules = new StoredRules();
  const jobs: JobStatus[] = [];
  for (const [key, { value }] of await recordsUnder(records, JOB_PREFIX)) {
    // Some tools create empty keys to represent folders.
    if (value.length === 0) continue;
    const record = decodeRecord(values, value);
    jobs.push({ name: key.slice(JOB_PREFIX.length), ...statusOf(record, await rules.of(record), env.clock.wall()) });
  }
  return jobs;
}

function statusOf(record: JobRecord, rules: JobRules, now: number): Omit<JobStatus, 'name'> {
  const last = record.runs.at(-1);
  const isRunning = last?.outcome === 'running';
  const nextRunAt = dueAt(isRunning ? { ...record, runs: [] } : record, rules, now);
  const isStalled =
    isRunning && now - (last.startedAt ?? now) > (rules.stallMs ?? defaultStallMs(rules.calendar, last.scheduledAt));
  return {
    runs: historyOf(record),
    schedule: scheduleOf(record.schedule),
    ...(nextRunAt !== undefined && { nextRunAt: new Date(nextRunAt) }),
    ...(record.isPaused && { isPaused: true }),
    ...(isStalled && { isStalled }),
  };
}
