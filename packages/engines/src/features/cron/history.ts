import type { Backend } from '../../ports/backend.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { decodeRecord, type JobOutcome, type JobRecord, type KeptRun } from './job-record.ts';

/** Records and leases of jobs begin so. */
export const JOBS = 'job/';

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
  /**
   * The state of the run. After a crash it stays `running` until another instance notices. `retrying` with 0 `attempts`
   * means that `runNow()` has requested it.
   */
  readonly outcome: JobOutcome;
  /** The error message of the last failed attempt. */
  readonly error?: string;
}

export function historyOf(record: JobRecord | undefined): readonly JobRun[] {
  return (record?.runs ?? []).map(runOf).reverse();
}

export function runOf({ scheduledAt, missedSince, startedAt, endedAt, attempts, outcome, error }: KeptRun): JobRun {
  return {
    scheduledAt: new Date(scheduledAt),
    ...(missedSince !== undefined && { missedSince: new Date(missedSince) }),
    ...(startedAt !== undefined && { startedAt: new Date(startedAt) }),
    ...(endedAt !== undefined && { endedAt: new Date(endedAt) }),
    attempts,
    outcome,
    ...(error !== undefined && { error }),
  };
}

/** A job as listed by `shared.jobs()`. */
export interface JobStatus {
  /** The name of the job. */
  readonly name: string;
  /** Its recent runs, newest first. */
  readonly runs: readonly JobRun[];
  /** Set while the job is paused. */
  readonly isPaused?: true;
}

export async function listJobs(
  env: EngineEnv,
  engine: Backend<never>,
  timeoutMs?: number,
): Promise<readonly JobStatus[]> {
  const records = withTimeouts(env, engine.records, timeoutMs);
  return readEach(await records.list(JOBS), async ({ key }) => {
    const stored = await records.get(key);
    // As the folders that tools make in Consul.
    if (stored?.value.length === 0) return undefined;
    const record = stored && decodeRecord(stored.value);
    const isPaused = record?.isPaused === true;
    return { name: key.slice(JOBS.length), runs: historyOf(record), ...(isPaused && { isPaused }) };
  });
}
