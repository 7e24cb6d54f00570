/**
 * The payload and the last journal record of the runs that this process has had lately. A run that a message hands back
 * to it then needs no read.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { JournalWrite } from '../../../ports/journal-store.ts';
import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import { ifShort } from './layout.ts';
import type { StoredJob } from './stored-job.ts';

const RUNS_MAX = 2000;

interface Values {
  readonly claimId: string;
  readonly data: string | undefined;
  journalLength: number;
  lastRecord: string | undefined;
  /** The revision of the record with which the claim has released the job. */
  releasedAt: number | undefined;
}

export class RunValues {
  readonly #runs = new LruMap<Values>(RUNS_MAX);

  claimed({ id, data, lists }: ClaimedQueueJob, claimId: string): void {
    if (lists === undefined) return;
    const { length, last } = lists.journal;
    this.#runs.set(id, {
      claimId,
      data: ifShort(data),
      journalLength: length,
      lastRecord: last,
      releasedAt: undefined,
    });
  }

  /** Call it when a record has been stored. */
  appended({ id, claimId, position, record }: Pick<JournalWrite, 'id' | 'claimId' | 'position' | 'record'>): void {
    const values = this.#runs.get(id);
    if (values?.claimId === claimId)
      Object.assign(values, { journalLength: position + 1, lastRecord: ifShort(record) });
  }

  /** Call it when a claim has ended, unless that has replaced the payload. */
  settled({ job, revision }: StoredJob, claimId: string): void {
    const values = this.#runs.get(job.id);
    if (values?.claimId !== claimId) return;
    if (job.stage === 'delayed' && (job.journal ?? 0) === values.journalLength) values.releasedAt = revision;
    else this.#runs.delete(job.id);
  }

  /** Returns the values if the job has not changed between its release and the record at `revision`. */
  recall(id: string, revision: number | undefined): Pick<Values, 'data' | 'lastRecord'> | undefined {
    const values = this.#runs.get(id);
    return revision !== undefined && values?.releasedAt === revision ? values : undefined;
  }
}
