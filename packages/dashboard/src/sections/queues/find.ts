import type { Queue, QueueJobInfo } from '@quorate/engines';
import type { Matches } from '../../section.ts';
import { MATCHES_MAX } from '../search.ts';
import { errorExcerpt, jsonExcerpt } from '../values.ts';
import { stateBadge } from './jobs.ts';

const VALUE_MAX_BYTES = 4096;

/**
 * Finds the job of a queue that has this id, and the jobs that have this key. No index has the keys of completed or
 * cancelled jobs, so it reads the latest `scanMax` of those.
 */
export async function findJobs(queue: Queue, term: string, scanMax: number): Promise<Matches> {
  const counts = await queue.counts({ limit: 1 });
  const exact = await queue.get(term);
  const jobs: QueueJobInfo[] = exact === undefined ? [] : [exact];
  const more: NonNullable<Matches['more']>[number][] = [];
  for (const state of ['running', 'waiting', 'delayed', 'dead', 'completed', 'cancelled'] as const) {
    if (counts[state] === 0) continue;
    const isIndexed = state !== 'completed' && state !== 'cancelled';
    const options = isIndexed
      ? { key: term, limit: MATCHES_MAX, valueMaxBytes: VALUE_MAX_BYTES }
      : { limit: scanMax, valueMaxBytes: 0 };
    const page = await queue.list(state, options);
    const found = page.jobs.filter(({ key }) => key === term);
    jobs.push(...found.slice(0, MATCHES_MAX));
    if (page.next !== undefined || found.length > MATCHES_MAX)
      more.push({ text: `The other ${state} jobs of ${queue.name}`, to: { queue: queue.name, state, search: term } });
  }
  return {
    matches: jobs.map((job) => ({
      type: 'Job',
      name: job.id,
      to: { queue: queue.name, job: job.id },
      within: queue.name,
      state: stateBadge(job),
      at: job.finishedAt ?? job.addedAt,
      detail: errorExcerpt(job.error) ?? (job.isAbridged ? null : jsonExcerpt(job.data)),
    })),
    more,
  };
}
