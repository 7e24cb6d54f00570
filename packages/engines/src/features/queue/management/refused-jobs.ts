/** Deletes the jobs that a queue has refused from triggers and from SQL. They are kept in its companion queues. */
import { INTAKE_PREFIX } from '../../../ports/queue-intake.ts';
import { companionQueueOf } from '../../queue-jobs/companion-queues.ts';
import { actionQueueOf } from '../producer/stored-actions.ts';
import { BulkChange, type BulkTarget } from './bulk.ts';

export async function deleteRefusedJobs(target: BulkTarget, waitMaxMs: number, signal?: AbortSignal): Promise<void> {
  for (const name of [companionQueueOf(INTAKE_PREFIX, target.name), actionQueueOf(target.name)]) {
    const bulk = new BulkChange({ ...target, name }, { signal });
    if (!(await bulk.isEmpty())) await bulk.deleteAll(waitMaxMs);
  }
}
