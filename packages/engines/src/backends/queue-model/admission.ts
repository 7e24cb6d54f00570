/** Checks the new jobs of an `add` against the existing jobs that have the same chosen ids. */
import type { NewQueueJob } from '../../ports/queue-store.ts';
import { type UsedIds, UsedIdsError, usedIdsAmong } from '../../ports/used-ids.ts';
import { jobStopping } from '../support/queues/queue-limits.ts';
import type { Job } from './job.ts';
import { isStopping } from './transitions.ts';

/**
 * Returns the ids for which a new job in `specs` and an existing job in `jobs` have different fingerprints. A cancelled
 * job that is being replaced is not compared.
 */
export function usedIdsOf(specs: readonly NewQueueJob[], jobs: readonly Job[]): UsedIds | undefined {
  if (jobs.length === 0) return undefined;
  const byId = new Map(jobs.map((job) => [job.id, job]));
  const compared = specs.filter((spec) => !spec.replacesCancelled || byId.get(spec.id)?.stage !== 'cancelled');
  return usedIdsAmong(compared, (id) => byId.get(id)?.fingerprint);
}

/** Throws if `add` must refuse the new jobs (`specs`). Otherwise returns the cancelled jobs that they replace. */
export function admit(specs: readonly NewQueueJob[], existing: readonly Job[]): Job[] {
  if (existing.length === 0) return [];
  const replacing = new Set(specs.filter((spec) => spec.replacesCancelled).map(({ id }) => id));
  const former = existing.filter(({ id }) => replacing.has(id));
  if (former.some(isStopping)) throw jobStopping();
  const used = usedIdsOf(specs, existing);
  if (used !== undefined) throw new UsedIdsError(used);
  return former.filter(({ stage }) => stage === 'cancelled');
}

/** Returns the ids to look up before calling `admit`. The jobs that are found are its `existing` argument. */
export const idsToAdmit = (specs: readonly NewQueueJob[]): string[] =>
  specs.filter((spec) => spec.replacesCancelled || spec.fingerprint !== undefined).map(({ id }) => id);
