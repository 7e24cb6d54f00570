/**
 * Decides whether crashes make a job a dead letter. A store counts every expired claim as a crash, even if the job had
 * not started or another job has ended the process. So the count alone proves nothing. The worker isolates the job's
 * last attempt, and notes that in the job before it starts. Only a crash that leaves this note behind is the job's own.
 */
import type { ClaimedQueueJob } from '../../ports/queue-store.ts';

/** No job is dead-lettered after fewer crashes. */
const CRASHES_MIN = 5;
/**
 * The most isolated attempts. A job that waits for other work in its process never runs alone, so it is dead-lettered
 * after this many.
 */
const ROUNDS_MAX = 3;

/**
 * Says that an isolated attempt has begun. It is stored in the job's options, and removed when the attempt ends without
 * a crash.
 */
export interface IsolationNote {
  /** The job's attempts minus its crashes. If that has changed, the job has made progress, and the note is obsolete. */
  readonly attempts: number;
  /** The number of isolated attempts that have started. */
  readonly rounds: number;
  /** Whether no other work has run beside the latest of them. */
  readonly isAlone: boolean;
}

type Counts = Pick<ClaimedQueueJob, 'attempt' | 'crashes'>;

export const needsIsolation = ({ crashes }: Counts): boolean => crashes >= CRASHES_MIN - 1;

/** The number of isolated attempts that have crashed. */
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
