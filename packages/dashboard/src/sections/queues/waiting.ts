import type { Queue, QueueJobInfo } from '@quorate/engines';

/** How many jobs of the key are read in each state. */
const SEARCHED_JOBS = 100;

async function holderOf(queue: Queue, key: string): Promise<QueueJobInfo | undefined> {
  const { jobs } = await queue.list('dead', { key, limit: SEARCHED_JOBS, valueMaxBytes: 0 });
  return jobs.find(({ holdsKey }) => holdsKey);
}

/** Explains what keeps a job that is due from starting. Returns undefined if nothing is known to. */
export async function whyWaiting(queue: Queue, { id, key, addedAt }: QueueJobInfo): Promise<string | undefined> {
  if ((await queue.counts({ limit: 1 })).isPaused)
    return 'The queue is paused, so the job starts only after you resume it.';
  const holder = key === undefined ? undefined : await holderOf(queue, key);
  if (holder !== undefined)
    return `Dead letter ${holder.id} has the same key, so this job starts only after you redrive or delete that one.`;
  if (key !== undefined)
    for (const state of ['running', 'delayed'] as const) {
      const { jobs } = await queue.list(state, { key, limit: SEARCHED_JOBS, valueMaxBytes: 0 });
      const ahead = jobs.find((other) => other.id !== id && other.addedAt <= addedAt);
      if (ahead !== undefined)
        return `Job ${ahead.id} has the same key and is ${state}. Unless the key allows several jobs at once, this one starts after it.`;
    }
  if ((await queue.workers()).length === 0)
    return 'No worker of this queue has reported, so nothing may start the job.';
  return undefined;
}
