/** What the pages of queues and workflows can tell about their workers, and about their existence. */
import type { Queue, Schedules } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Block } from '../../views.ts';
import { hasFigures } from '../history/block.ts';
import { serverTime } from '../server-time.ts';
import { notice } from '../values.ts';

/** A new worker reports after a second, and may have claimed jobs before. */
const FIRST_REPORT_MS = 5000;

/** Whether a queue or workflow has no jobs, pause, workers, schedules or history. */
export async function isUnused(
  queue: Queue,
  owner: Pick<Queue, 'stats'> & { readonly schedules: Schedules },
): Promise<boolean> {
  if (Object.values(await queue.counts({ limit: 1 })).some(Boolean) || (await queue.workers()).length > 0) return false;
  if ((await owner.schedules.list({ limit: 1 })).schedules.length > 0) return false;
  return !hasFigures((await owner.stats({ since: new Date(0) })).total);
}

/**
 * Warns if the queue has running jobs, but no worker. Only a worker takes back the jobs of one that has crashed, so they
 * stay in that state.
 *
 * @param subject Such as `this job`.
 */
export async function abandonedNotice(shared: Shared, queue: Queue, subject: string): Promise<Block[]> {
  const [job] = (await queue.list('running', { limit: 1, valueMaxBytes: 0 })).jobs;
  if (job === undefined || (await queue.workers()).length > 0) return [];
  if ((await serverTime(shared)) - Number(job.startedAt) < FIRST_REPORT_MS) return [];
  const text = `No worker is reporting, so the one that had ${subject} has probably crashed. Start a worker to take over.`;
  return [notice(text, 'bad')];
}
