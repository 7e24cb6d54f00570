/**
 * Reads a run's job together with its journal and inbox. If the run restarts between those requests, which drops the
 * old records, the lists are read again.
 */
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import { listStartsOf } from './format/generations.ts';
import type { Entry, Message } from './format/run.ts';
import type { RunStore } from './run-store.ts';

const ATTEMPTS = 3;

/**
 * The size limit for reading a run's journal, and separately its inbox, in characters. `get()` and
 * `operator-signals.ts` pass it as `lengthMax`.
 */
export const READ_MAX_LENGTH: number = 64 * 2 ** 20;

export interface Snapshot {
  readonly job: StoredQueueJob;
  readonly journal: readonly Entry[];
  readonly inbox: readonly Message[];
  readonly isTruncated: boolean;
}

export interface SnapshotOptions {
  /** The size limit for each of the journal and the inbox, in characters. Reading of a list stops beyond this size. */
  readonly lengthMax: number;
  readonly reading: Reading;
  readonly hasInbox: boolean;
}

export async function snapshotOf(store: RunStore, first: StoredQueueJob, options: SnapshotOptions): Promise<Snapshot> {
  const { lengthMax, reading, hasInbox } = options;
  let job = first;
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const run = store.view(job);
    const [journal, inbox] = await Promise.all([
      run.readAll('journal', lengthMax, reading),
      hasInbox ? run.readAll('inbox', lengthMax, reading) : { items: [], isComplete: true },
    ]);
    const after = (job.finishedAtMs === undefined && (await store.job(job.id))) || job;
    if (listStartsOf(after).journal === listStartsOf(job).journal)
      return { job, journal: journal.items, inbox: inbox.items, isTruncated: !journal.isComplete || !inbox.isComplete };
    job = after;
  }
  // The run has restarted during every attempt to read it. Return an empty journal and inbox, as they were just after
  // its latest restart.
  return { job, journal: [], inbox: [], isTruncated: true };
}
