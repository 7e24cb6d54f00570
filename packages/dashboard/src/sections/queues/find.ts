import type { Queue } from '@quorate/engines';
import type { Matches } from '../../section.ts';
import { errorExcerpt, jsonExcerpt } from '../values.ts';
import { stateBadge } from './jobs.ts';

/** Finds the job of a queue that has this id. */
export async function findJobs(queue: Queue, term: string): Promise<Matches> {
  const job = await queue.get(term);
  const jobs = job === undefined ? [] : [job];
  return {
    matches: jobs.map((job) => ({
      type: 'Job',
      name: job.id,
      to: { queue: queue.name, job: job.id },
      within: queue.name,
      state: stateBadge(job),
      at: job.finishedAt ?? job.addedAt,
      detail: errorExcerpt(job.error) ?? jsonExcerpt(job.data),
    })),
  };
}
