/**
 * Caches the payload and last journal record of recently claimed runs. This saves a read when a message resumes a
 * suspended run in this process.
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
  /** The revision at which this claim released the job. Undefined until then. */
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

  /** Updates the cache after a journal record has been stored. */
  appended({ id, claimId, position, record }: Pick<JournalWrite, 'id' | 'claimId' | 'position' | 'record'>): void {
    const values = this.#runs.get(id);
    if (values?.claimId === claimId)
      Object.assign(values, { journalLength: position + 1, lastRecord: ifShort(record) });
  }

  /** Updates the cache after a claim has ended. Do not call it for a restart, which replaces the payload. */
  settled({ job, revision }: StoredJob, claimId: string): void {
    const values = this.#runs.get(job.id);
    if (values?.claimId !== claimId) return;
    if (job.stage === 'delayed' && (job.journal ?? 0) === values.journalLength) values.releasedAt = revision;
    else this.#runs.delete(job.id);
  }

  /**
   * Returns a run's cached payload and last journal record. Returns undefined if they may be stale, because the job's
   * record has been written since this process released the job.
   *
   * @param revision The revision of the job's record just before the job was handed back to this process.
   */
  recall(id: string, revision: number | undefined): Pick<Values, 'data' | 'lastRecord'> | undefined {
    const values = this.#runs.get(id);
    return revision !== undefined && values?.releasedAt === revision ? values : undefined;
  }
}
