/** Implements `JobIndex` for the queue model: adds search terms to jobs, and finds and counts the indexed jobs. */
import type { JobIndexSearch, JobPhase, UnindexedJob } from '../../ports/job-index.ts';
import { endingIn, isCancelled, keyRangeOf, positionIn, termsText } from '../support/queues/job-index.ts';
import type { Job } from './job.ts';
import type { QueueModel } from './queue-model.ts';

/**
 * Returns the job with its search terms added. Returns undefined if the job already has terms or has expired. It also
 * returns undefined if the job is cancelled but `phase` is not a phase of cancelled jobs, or the reverse.
 */
export function indexed(job: Job, { terms, phase }: UnindexedJob): Job | undefined {
  if (job.terms !== undefined || job.stage === 'expired') return undefined;
  if ((job.stage === 'cancelled') !== isCancelled(phase)) return undefined;
  return { ...job, terms: termsText(terms), ending: endingIn(phase) };
}

export function addToIndex({ table }: QueueModel, jobs: readonly UnindexedJob[]): void {
  for (const each of jobs) {
    const before = table.get(each.id);
    const job = before && indexed(before, each);
    if (job !== undefined) table.put(job);
  }
}

export const search = ({ table }: QueueModel, wanted: JobIndexSearch, limit: number): string[] =>
  table.scanTerms(keyRangeOf(wanted), limit).map(positionIn);

export const countPhase = ({ table }: QueueModel, phase: JobPhase, limit: number): number =>
  Math.min(limit, table.countTerms(keyRangeOf({ phase, isReversed: false }), limit));
