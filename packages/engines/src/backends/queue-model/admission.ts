/** What the jobs that exist mean for new jobs with the same chosen ids. */
import type { NewQueueJob } from '../../ports/queue-store.ts';
import { type UsedIds, UsedIdsError, usedIdsAmong } from '../../ports/used-ids.ts';
import { jobStopping } from '../support/queue-limits.ts';
import type { Job } from './job.ts';
import { isStopping } from './transitions.ts';

/** Returns the ids of `specs` that these jobs use with another fingerprint. A job that is replaced uses none. */
export function usedIdsOf(specs: readonly NewQueueJob[], jobs: readonly Job[]): UsedIds | undefined {
  if (jobs.length === 0) return undefined;
  const byId = new Map(jobs.map((job) => [job.id, job]));
  const compared = specs.filter((spec) => !spec.replacesCancelled || byId.get(spec.id)?.stage !== 'cancelled');
  return usedIdsAmong(compared, (id) => byId.get(id)?.fingerprint);
}

/** Throws if `add` must refuse `specs`. Returns the cancelled jobs that they replace. */
export function admit(specs: readonly NewQueueJob[], existing: readonly Job[]): Job[] {
  if (existing.length === 0) return [];
  const replacing = new Set(specs.filter((spec) => spec.replacesCancelled).map(({ id }) => id));
  const former = existing.filter(({ id }) => replacing.has(id));
  if (former.some(isStopping)) throw jobStopping();
  const used = usedIdsOf(specs, existing);
  if (used !== undefined) throw new UsedIdsError(used);
  return former.filter(({ stage }) => stage === 'cancelled');
}

/** The ids of the jobs that `admit` must be given if they exist. */
export const idsToAdmit = (specs: readonly NewQueueJob[]): string[] =>
  specs.filter((spec) => spec.replacesCancelled || spec.fingerprint !== undefined).map(({ id }) => id);
