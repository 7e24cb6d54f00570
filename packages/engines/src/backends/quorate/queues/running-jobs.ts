/** The records of the jobs that this process has claimed, so that changing them needs no read. */
import type { QueueClaim } from '../../../ports/queue-store.ts';
import { RunValues } from './run-values.ts';
import type { StoredJob } from './stored-job.ts';

/** The most cached records. The record of a claim that is never settled stays until newer records evict it. */
const JOBS_MAX = 10_000;

export class RunningJobs {
  readonly values: RunValues = new RunValues();
  readonly #jobs = new Map<string, StoredJob>();

  add(stored: StoredJob): void {
    if (this.#jobs.size >= JOBS_MAX) this.#jobs.delete(this.#jobs.keys().next().value!);
    this.#jobs.set(stored.job.id, stored);
  }

  /**
   * Updates the cached record after this process has changed the job, for example by renewing its claim. The cache
   * misses changes by other processes. After such a change, the next write fails its compare-and-set, reads the job and
   * retries.
   */
  refresh(stored: StoredJob): void {
    const { id, claim } = stored.job;
    if (claim === undefined) this.#jobs.delete(id);
    else if (this.#jobs.has(id)) this.#jobs.set(id, stored);
  }

  /** Returns the cached record of a job, if it belongs to this claim. */
  get({ id, claimId }: QueueClaim): StoredJob | undefined {
    const stored = this.#jobs.get(id);
    return stored?.job.claim === claimId ? stored : undefined;
  }

  /** Like `get`, but also removes the record from the cache. */
  take(claim: QueueClaim): StoredJob | undefined {
    const stored = this.get(claim);
    if (stored !== undefined) this.#jobs.delete(claim.id);
    return stored;
  }
}
