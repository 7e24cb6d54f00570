/** The rules of a job's journal, inbox and output. See `JournalStore`. */
import type { JobCondition } from '../../ports/job-condition.ts';
import type {
  InboxResult,
  InboxWrite,
  JobReopening,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../ports/journal-store.ts';
import { type InboxState, inboxResultOf, isStored } from '../support/queues/inbox-results.ts';
import { pageOf } from '../support/queues/journal-pages.ts';
import type { Job } from './job.ts';
import { keyStatePrefix, rangeOf } from './job-table.ts';
import type { QueueModel } from './queue-model.ts';
import { type Moment, reopened, scheduled } from './transitions.ts';

/**
 * Returns the `Job` as it is after a write to its journal, or undefined if the write is refused. Returns `job`
 * unchanged if the journal already has a record at the write's `position`.
 */
export function appended(job: Job, { claimId, position, lastRead, closesInbox }: JournalWrite): Job | undefined {
  const length = job.journal ?? 0;
  if (job.claim !== claimId || job.cancelling || position > length) return undefined;
  if (lastRead !== undefined && lastRead.position >= (job.inbox ?? 0)) return undefined;
  if (position < length) return job;
  const next = { ...job, journal: position + 1, crashes: 0 };
  return closesInbox ? { ...next, closed: true } : next;
}

/**
 * Returns the `Job` as it is after a write to its output, or undefined if the write is refused. Returns `job` unchanged
 * if the output already has a record at the write's `position`.
 */
export function emitted(job: Job, { claimId, position, dropBefore = 0 }: OutputWrite): Job | undefined {
  const length = job.output ?? 0;
  if (job.claim !== claimId || position > length) return undefined;
  if (position < length) return job;
  return { ...job, output: position + 1, outputFrom: Math.max(job.outputFrom ?? 0, dropBefore) };
}

export const inboxStateOf = ({ stage, closed, signals = 0, signalBytes = 0 }: Job): InboxState => ({
  stage,
  isClosed: closed === true,
  signals,
  signalBytes,
});

/**
 * Returns the `Job` as it is after a write to its inbox, or undefined if the write is refused. A delayed job becomes
 * due now, if the write is urgent or the job has been claimed before.
 */
export function posted(before: Job, write: InboxWrite, at: Moment): Job | undefined {
  const state = inboxStateOf(before);
  if (!isStored(inboxResultOf(state, write))) return undefined;
  const { signals, isUrgent } = write;
  const job = {
    ...before,
    inbox: (before.inbox ?? 0) + 1,
    ...(signals && { signals: state.signals + signals.count, signalBytes: state.signalBytes + signals.sizeBytes }),
  };
  return job.stage === 'delayed' && (isUrgent || job.started !== undefined) ? scheduled(job, at.now, at) : job;
}

/**
 * Appends a record to a job's journal. Returns the updated job, or undefined if the write is refused. `isNew` is false
 * if the journal already had a record at that position.
 */
export function append({ table }: QueueModel, write: JournalWrite): { job: Job; isNew: boolean } | undefined {
  const { id, position, record, lastRead } = write;
  const before = table.get(id);
  const job = before && appended(before, write);
  if (job === undefined) return undefined;
  if (lastRead !== undefined && table.record(id, 'inbox', lastRead.position) !== lastRead.record) return undefined;
  if (job !== before) {
    table.put(job);
    table.putRecord(id, 'journal', position, record);
  }
  return { job, isNew: job !== before };
}

export function appendOutput({ table }: QueueModel, write: OutputWrite): boolean {
  const { id, position, record, dropBefore } = write;
  const before = table.get(id);
  const job = before && emitted(before, write);
  if (job === undefined || job === before) return job !== undefined;
  table.put(job);
  table.putRecord(id, 'output', position, record);
  if (dropBefore !== undefined) table.dropRecords(id, 'output', dropBefore);
  return true;
}

export function reopen(model: QueueModel, reopening: JobReopening, condition?: JobCondition): boolean {
  const { id, before, data } = reopening;
  if (payload(model, id) !== before) return false;
  const [job] = model.change(model.loadIf([id], condition), (found, at) => reopened(found, reopening, at));
  // Read the job again, because `model.change` may also have given it a slot of its key, which `job` does not show.
  if (job !== undefined) model.table.put(model.table.get(id)!, { data, result: null });
  return job !== undefined;
}

export function post(model: QueueModel, write: InboxWrite, condition?: JobCondition): InboxResult {
  const found = model.loadIf([write.id], condition);
  const [job] = model.change(found, (before, at) => posted(before, write, at));
  if (job !== undefined) model.table.putRecord(job.id, 'inbox', job.inbox! - 1, write.record);
  return inboxResultOf(found[0] && inboxStateOf(found[0]), write);
}

export const jobsOfKey = ({ table }: QueueModel, key: string, limit: number): string[] =>
  (['slot', 'line'] as const)
    .flatMap((state) => table.scan(rangeOf('turn', keyStatePrefix(state, key)), limit))
    .slice(0, limit)
    .map(({ id }) => id);

export const payload = ({ table }: QueueModel, id: string): string | undefined =>
  table.get(id) && table.value(id, 'data');

export function load({ table }: QueueModel, reads: readonly JournalRead[]): JournalPage {
  function* rows(): Generator<[number, string]> {
    for (const [index, { id, list, from, limit = Infinity }] of reads.entries()) {
      const job = table.get(id);
      const end = job?.[list] ?? 0;
      const first = Math.max(from < 0 ? end - 1 : from, job?.[`${list}From`] ?? 0);
      for (let position = first; position < Math.min(end, first + limit); position++)
        yield [index, table.record(id, list, position)];
    }
  }
  return pageOf(reads, rows());
}
