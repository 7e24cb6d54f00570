/**
 * The search index of workflow runs. `indexOf` in layout.ts returns the keys of this index together with a job's other
 * index keys, so one atomic write changes both the job and the index.
 */
import type { JobIndexSearch, JobPhase, UnindexedJob } from '../../../ports/job-index.ts';
import { indexed } from '../../queue-model/job-index.ts';
import { keyRangeOf, positionIn } from '../../support/queues/job-index.ts';
import type { JobTable } from './job-table.ts';
import { TERMS } from './layout.ts';

/** The most keys per scan, because a response of the cluster has a limited size. */
const PAGE_KEYS = 5000;

export async function search({ directory }: JobTable, wanted: JobIndexSearch, limit: number): Promise<string[]> {
  let range = keyRangeOf(wanted);
  const positions: string[] = [];
  while (range.from < range.to && positions.length < limit) {
    const { entries } = await directory.scan(TERMS, { ...range, limit: Math.min(limit - positions.length, PAGE_KEYS) });
    positions.push(...entries.map(({ key }) => positionIn(key)));
    if (entries.length < PAGE_KEYS) break;
    const last = entries.at(-1)!.key.slice(TERMS.length);
    range = range.isReversed ? { ...range, to: last } : { ...range, from: `${last}\0` };
  }
  return positions;
}

export async function countPhase({ directory }: JobTable, phase: JobPhase, limit: number): Promise<number> {
  const range = keyRangeOf({ phase, isReversed: false });
  return Math.min(limit, (await directory.scan(TERMS, { ...range, limit: 0 })).count);
}

export async function addToIndex(table: JobTable, jobs: readonly UnindexedJob[]): Promise<void> {
  const byId = new Map(jobs.map((job) => [job.id, job]));
  await table.update([...byId.keys()], (job) => indexed(job, byId.get(job.id)!), { wakes: false });
}
