import { storedIdsOf } from '../../queue-jobs/job-ids.ts';
import type { Target } from './keyed-jobs.ts';

/** `deleteJob` first delays a waiting job by this time, so that no worker claims it during the deletion. */
const DELETION_MS = 60_000;

/**
 * Deletes a job unless it is running, and returns whether it has done so. A waiting job is cancelled first.
 *
 * @param adopt Moves the job from the intake into the queue, if a SQL function has added it.
 */
export async function deleteJob(
  { name, store, request }: Target,
  id: string,
  adopt: () => Promise<unknown>,
): Promise<boolean> {
  const ids = storedIdsOf(name, id);
  await adopt();
  const [job] = await request(() => store.get(name, ids, 0));
  // The job is gone, but retention may have kept its id.
  if (job === undefined) return (await request(() => store.delete(name, ids))) > 0;
  if (job.state === 'running') return false;
  // Only a finished job can be deleted, so a queued job is cancelled first. But `cancel` would also interrupt a job
  // that a worker has just claimed. So the job is delayed before that: `update` succeeds only for an unclaimed job, and
  // no worker claims a delayed one.
  const due = { delayMs: DELETION_MS, runAtMs: job.runAtMs };
  const isCancelled = (await request(() => store.update(name, [job.id], { due }))) > 0;
  if (isCancelled) await request(() => store.cancel(name, [job.id]));
  if ((await request(() => store.delete(name, [job.id]))) > 0) return true;
  // Nothing was deleted, but a worker with `keepMs: 0` may already have deleted the job that this call cancelled.
  return isCancelled && (await request(() => store.get(name, [job.id], 0))).length === 0;
}
