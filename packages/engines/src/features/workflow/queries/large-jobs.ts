import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import type { RunStore } from '../storage/run-store.ts';

/** The most jobs that one request reads in full. It is small, because each job may exceed a megabyte. */
const LARGE_JOBS_PER_READ = 25;

/**
 * Yields the jobs in order, each with its full payload and result. Jobs that a listing has abridged are read again, a
 * few at a time, and are left out if they no longer exist.
 */
export async function* withValues(store: RunStore, jobs: readonly StoredQueueJob[]): AsyncGenerator<StoredQueueJob> {
  const abridged = jobs.filter(({ isAbridged }) => isAbridged).map(({ id }) => id);
  let read = new Map<string, StoredQueueJob>();
  for (const job of jobs) {
    if (job.id === abridged[0]) {
      const ids = abridged.splice(0, LARGE_JOBS_PER_READ);
      read = new Map((await store.call(() => store.port.get(store.queue, ids))).map((each) => [each.id, each]));
    }
    const whole = job.isAbridged ? read.get(job.id) : job;
    if (whole !== undefined) yield whole;
  }
}
