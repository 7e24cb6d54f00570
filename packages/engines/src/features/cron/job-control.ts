import type { Lock } from '../lock/lock.ts';
import {
  failAbandoned,
  hasStartedSince,
  type JobRecord,
  type JobRules,
  requestRun,
  type StoredRun,
  withPause,
} from './job-record.ts';
import type { JobStore } from './job-store.ts';

/** A job as seen by the instance that declared it, or by an operator who has only its record. */
export interface ControlledJob {
  readonly store: JobStore;
  readonly lock: Lock<unknown>;
  readonly rules: JobRules;
  /** Whether this process is running its handler now. */
  readonly isRunningHere: boolean;
  /** Returns the record to change. The declaring instance recreates a missing record, and an operator fails. */
  resolve(record: JobRecord | undefined, now: number): JobRecord;
}

/** Requests an extra run. Returns false if the job is running. */
export async function requestExtraRun(job: ControlledJob): Promise<boolean> {
  const now = await job.store.now();
  const seen = await job.store.read();
  await failAbandonedRun(job, seen.record, now);
  let requested: StoredRun | undefined;
  const request = (found: JobRecord | undefined): JobRecord | undefined => {
    const record = job.resolve(found, now);
    // If a write was sent twice, the second copy reports a conflict although the first has taken effect.
    if (requested !== undefined && hasStartedSince(record, requested)) return found;
    const updated = requestRun(record, job.rules, now);
    requested = updated === record ? undefined : updated.runs.at(-1);
    return updated;
  };
  // The check for an abandoned run may have changed a paused job.
  await job.store.update(request, undefined, seen.record?.isPaused === true ? undefined : seen);
  return requested !== undefined;
}

/** No instance takes over a paused job, so a run whose process has crashed would appear to be running forever. */
async function failAbandonedRun(job: ControlledJob, record: JobRecord | undefined, now: number): Promise<void> {
  if (record?.isPaused !== true || record.runs.at(-1)?.outcome !== 'running' || job.isRunningHere) return;
  const held = await job.lock.tryAcquire();
  if (held === undefined) return;
  try {
    await job.store.update((found) => found && failAbandoned(found, job.rules, now), held);
  } finally {
    await held[Symbol.asyncDispose]();
  }
}

/** Writes even if the job is already in that state, because an opposite write that timed out may still be in flight. */
export async function setPaused(job: ControlledJob, isPaused: boolean): Promise<void> {
  const now = await job.store.now();
  await job.store.update((found) => withPause(job.resolve(found, now), isPaused, now));
}
