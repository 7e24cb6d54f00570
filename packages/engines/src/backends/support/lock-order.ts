import type { NewQueueJob } from '../../ports/queue-store.ts';

/** Whether another sender may be adding the same job. */
export const mayCollide = ({ dedupeKey, isNamed }: NewQueueJob): boolean => dedupeKey !== undefined || isNamed === true;

/** The jobs of an ordered key share a name, so that sorting keeps their order. */
function lockName({ id, key, keyConcurrentMax, dedupeKey, isNamed }: NewQueueJob): string {
  if (key !== undefined && keyConcurrentMax === 1) return `key ${key}`;
  if (dedupeKey !== undefined) return `dedupe ${dedupeKey}`;
  return isNamed === true ? `id ${id}` : '';
}

/**
 * Returns the jobs of a batch in the order in which an SQL store inserts them. Overlapping batches then lock their rows
 * in the same order, and do not deadlock. The store adds `offsetUs` to the time at which a job is due, so that the jobs
 * are still claimed in the caller's order.
 */
export function inLockOrder(jobs: readonly NewQueueJob[]): { readonly job: NewQueueJob; readonly offsetUs: number }[] {
  if (!jobs.some(mayCollide)) return jobs.map((job) => ({ job, offsetUs: 0 }));
  const named = jobs.map((job, offsetUs) => ({ job, offsetUs, name: lockName(job) }));
  return named.sort((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
}
