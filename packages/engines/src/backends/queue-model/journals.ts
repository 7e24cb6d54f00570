/** The rules of a job's journal and inbox. See `JournalStore`. */
import type { InboxWrite, JournalPage, JournalRead, JournalWrite } from '../../ports/journal-store.ts';
import { pageOf } from '../support/journal-pages.ts';
import type { Job } from './job.ts';
import type { QueueModel } from './queue-model.ts';
import { type Moment, scheduled } from './transitions.ts';

/** Returns undefined if the write is refused, and the job itself if the position is taken. */
export function appended(job: Job, { claimId, position }: JournalWrite): Job | undefined {
  if (job.claim !== claimId || job.cancelling) return undefined;
  return position < (job.journal ?? 0) ? job : { ...job, journal: position + 1, crashes: 0 };
}

export function posted(before: Job, { isUrgent }: InboxWrite, at: Moment): Job | undefined {
  if (before.stage === 'completed' || before.stage === 'cancelled') return undefined;
  const job = { ...before, inbox: (before.inbox ?? 0) + 1 };
  return job.stage === 'delayed' && (isUrgent || job.started !== undefined) ? scheduled(job, at.now, at) : job;
}

/** Returns the job as it is afterwards, and whether the record is new. */
export function append({ table }: QueueModel, write: JournalWrite): { job: Job; isNew: boolean } | undefined {
  const before = table.get(write.id);
  const job = before && appended(before, write);
  if (job !== undefined && job !== before) {
    table.put(job);
    table.putRecord(job.id, 'journal', write.position, write.record);
  }
  return job && { job, isNew: job !== before };
}

export function post(model: QueueModel, write: InboxWrite): boolean {
  const [job] = model.change(model.load([write.id]), (before, at) => posted(before, write, at));
  if (job !== undefined) model.table.putRecord(job.id, 'inbox', job.inbox! - 1, write.record);
  return job !== undefined;
}

export function load({ table }: QueueModel, reads: readonly JournalRead[]): JournalPage {
  function* rows(): Generator<[number, string]> {
    for (const [index, { id, list, from }] of reads.entries())
      for (let position = from, end = table.get(id)?.[list] ?? 0; position < end; position++)
        yield [index, table.record(id, list, position)];
  }
  return pageOf(reads, rows());
}
