import { inTime } from '../in-time.ts';
import { readEach } from '../lists/read-each.ts';
import type { Backend } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import { decodeRecord, type JobOutcome, type JobRecord, type KeptRun } from './job-record.ts';

/** Records and leases of jobs begin so. */
export const JOBS = 'job/';

/** One time of a schedule, and what became of it. */
export interface JobRun {
  readonly scheduledAt: Date;
  /** The first of the times before it that were missed, and for which it stands. */
  readonly missedSince?: Date;
  /** Of the last attempt. Undefined when it was missed. */
  readonly startedAt?: Date;
  readonly endedAt?: Date;
  readonly attempts: number;
  /** `running`: as far as is known; when its process has vanished, another one finds that out soon. `retrying`: it will run again, or, with 0 `attempts`, was asked for by `runNow`. */
  readonly outcome: JobOutcome;
  /** Of the last attempt that failed. */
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

export interface JobStatus {
  readonly name: string;
  /** The newest first. */
  readonly runs: readonly JobRun[];
  /** No run begins until somebody calls `resume`. */
  readonly isPaused?: true;
}

export async function listJobs(
  env: EngineEnv,
  engine: Backend<never>,
  timeoutMs?: number,
): Promise<readonly JobStatus[]> {
  const records = inTime(env, engine.records, timeoutMs);
  return readEach(await records.list(JOBS), async ({ key }) => {
    const stored = await records.get(key);
    // As the folders that tools make in Consul.
    if (stored?.value.length === 0) return undefined;
    const record = stored && decodeRecord(stored.value);
    const isPaused = record?.isPaused === true;
    return { name: key.slice(JOBS.length), runs: historyOf(record), ...(isPaused && { isPaused }) };
  });
}
