/**
 * Decides whether crashes make a job a dead letter. A store counts every expired claim as a crash, even if the job had
 * not started or another job has ended the process. So the count alone proves nothing. After repeated crashes, the
 * worker runs the job in isolation. It stores a note in the job before that attempt, and removes the note when the
 * attempt ends. A crash is blamed on the job only if the note is still there.
 */

import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import { suspectLimitMs } from '../../../runtime/handlers/suspects.ts';
import type { IsolationNote } from '../../queue-jobs/new-jobs.ts';

/** The minimum number of crashes before a job can be dead-lettered for crashing its workers. */
const CRASHES_MIN = 5;
/**
 * The number of consecutive crashed attempts after which a job is dead-lettered although it did not run alone. A job
 * that crashes its process late outlasts every isolation, so without this limit it would never be blamed.
 */
export const SHARED_CRASHES_MAX = 3;
/** A job is noted as long after this share of its time slice, so that the note is stored before the next begins. */
const LONG_SHARE = 0.8;

type Counts = Pick<ClaimedQueueJob, 'attempt' | 'crashes'>;

/** A note is obsolete if an attempt has ended without a crash since it was written. */
const isCurrent = ({ attempt, crashes }: Counts, note: IsolationNote | undefined): note is IsolationNote =>
  note?.attempts === attempt - crashes;

/** Returns how many isolated attempts of a job have crashed, according to `note`. */
export const roundsOf = (job: Counts, note: IsolationNote | undefined): number =>
  isCurrent(job, note) ? note.rounds : 0;

/**
 * A job that had been running for long at its last crash gets one more ordinary attempt. A job that started later is
 * more likely to be the culprit, and trials of long jobs run one after the other.
 */
export const needsIsolation = (job: Counts, note: IsolationNote | undefined): boolean =>
  job.crashes >= (isCurrent(job, note) && note.rounds === 0 ? CRASHES_MIN : CRASHES_MIN - 1);

export const hasCrashedAlone = (job: Counts, note: IsolationNote | undefined): boolean =>
  job.crashes >= CRASHES_MIN && roundsOf(job, note) > 0 && note!.isAlone;

export const noteOf = (job: Counts, rounds: number, isAlone: boolean): IsolationNote => ({
  attempts: job.attempt - job.crashes,
  rounds,
  isAlone,
});

/** Returns the note that marks a job as long, if it needs one now that it has run for `ranMs`. */
export function noteAfter(
  job: Counts,
  note: IsolationNote | undefined,
  ranMs: number,
  ttlMs: number,
): IsolationNote | undefined {
  const isLong = job.crashes === CRASHES_MIN - 2 && ranMs >= LONG_SHARE * suspectLimitMs(ttlMs);
  return isLong && !isCurrent(job, note) ? noteOf(job, 0, false) : undefined;
}
