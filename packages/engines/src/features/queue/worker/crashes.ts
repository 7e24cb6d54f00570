/**
 * Decides whether crashes make a job a dead letter. A store counts every expired claim as a crash, even if the job had
 * not started or another job has ended the process. So the count alone proves nothing. After repeated crashes, the
 * worker runs the job in isolation. It stores a note in the job before that attempt, and removes the note when the
 * attempt ends. A crash is blamed on the job only if the note is still there.
 */

import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import type { IsolationNote } from '../../queue-jobs/new-jobs.ts';

/** The minimum number of crashes before a job can be dead-lettered for crashing its workers. */
const CRASHES_MIN = 5;
/**
 * The number of crashed isolated attempts after which a job is dead-lettered, even if the job never ran alone. An
 * isolated attempt may overlap with other work, because the worker waits only a limited time for that work to end. A
 * job that depends on other work in its process never runs alone, so without this limit it would never be blamed.
 */
const ROUNDS_MAX = 3;

type Counts = Pick<ClaimedQueueJob, 'attempt' | 'crashes'>;

export const needsIsolation = ({ crashes }: Counts): boolean => crashes >= CRASHES_MIN - 1;

/**
 * Returns how many isolated attempts of a job have crashed, according to `note`. Returns 0 if there is no note, or if
 * an attempt has ended without a crash since the note was written.
 */
export const roundsOf = ({ attempt, crashes }: Counts, note: IsolationNote | undefined): number =>
  note?.attempts === attempt - crashes ? note.rounds : 0;

export function isCulprit(job: Counts, note: IsolationNote | undefined): boolean {
  const rounds = roundsOf(job, note);
  return job.crashes >= CRASHES_MIN && rounds > 0 && (note!.isAlone || rounds >= ROUNDS_MAX);
}

export const nextNote = (job: Counts, note: IsolationNote | undefined, isAlone: boolean): IsolationNote => ({
  attempts: job.attempt - job.crashes,
  rounds: roundsOf(job, note) + 1,
  isAlone,
});
