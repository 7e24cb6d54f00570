/** What keeps jobs from starting. */
import type { Queue, QueueJobInfo } from '@quorate/engines';
import type { Block, Link } from '../../views.ts';
import { errorExcerpt, link, notice } from '../values.ts';

/** How many jobs of the key are read in each state. */
const SEARCHED_JOBS = 100;
const HOLDERS_SHOWN = 5;

const PAUSED = 'The queue is paused, so nothing starts until you resume it.';

export const jobLink = ({ name }: Queue, id: string): Link => link(id, { queue: name, job: id });

async function holderOf(queue: Queue, key: string): Promise<QueueJobInfo | undefined> {
  const { jobs } = await queue.list('dead', { key, limit: SEARCHED_JOBS, valueMaxBytes: 0 });
  return jobs.find(({ holdsKey }) => holdsKey);
}

/** Names the dead letter that holds a key, if there is one. */
export async function heldKeyNotice(queue: Queue, key: string): Promise<Block[]> {
  const holder = await holderOf(queue, key);
  if (holder === undefined) return [];
  const text = `A dead letter holds the key ${key}. Its other jobs wait until you redrive or delete that one:`;
  return [notice(text, 'bad', jobLink(queue, holder.id))];
}

/** Lists the dead letters that hold a key, each with a link to the jobs behind it. */
export async function heldKeysBlocks(queue: Queue): Promise<Block[]> {
  const holders = await queue.keyHolders(HOLDERS_SHOWN + 1);
  if (holders.length === 0) return [];
  const rows = holders.slice(0, HOLDERS_SHOWN).map(({ id, key, dedupeKey = null, error }) => ({
    id,
    cells: [
      key === undefined ? dedupeKey : link(key, { queue: queue.name, state: 'waiting', key }),
      { ...jobLink(queue, id), isCode: true },
      errorExcerpt(error),
    ],
  }));
  const note = holders.length > HOLDERS_SHOWN ? 'There are more. The list of dead letters marks them.' : undefined;
  const title = 'Keys that a dead letter holds';
  return [{ kind: 'table', title, columns: ['Key', 'Held by', 'Error'], rows, empty: { title }, note }];
}

/** Explains what keeps all jobs of a queue from starting. Returns undefined if nothing is known to. */
export async function obstacleOfQueue(queue: Queue): Promise<string | undefined> {
  if ((await queue.counts({ limit: 1 })).isPaused) return PAUSED;
  return (await queue.workers()).length === 0
    ? 'No worker of this queue has reported, so nothing may start.'
    : undefined;
}

/** Explains what keeps a job that is due from starting, with a link to the job that is ahead of it. */
export async function whyWaiting(
  queue: Queue,
  { id, key, addedAt }: QueueJobInfo,
): Promise<{ readonly text: string; readonly links: readonly Link[] } | undefined> {
  const text = await obstacleOfQueue(queue);
  const ofQueue = text === undefined ? undefined : { text, links: [] };
  if (text === PAUSED || key === undefined) return ofQueue;
  const holder = await holderOf(queue, key);
  if (holder !== undefined)
    return {
      text: `Dead letter ${holder.id} has the same key, so this job starts only after you redrive or delete that one.`,
      links: [{ ...jobLink(queue, holder.id), text: 'Open the dead letter' }],
    };
  for (const state of ['running', 'delayed'] as const) {
    const { jobs } = await queue.list(state, { key, limit: SEARCHED_JOBS, valueMaxBytes: 0 });
    const ahead = jobs.find((other) => other.id !== id && other.addedAt <= addedAt);
    if (ahead !== undefined)
      return {
        text: `Job ${ahead.id} has the same key and is ${state}. Unless the key allows several jobs at once, this one starts after it.`,
        links: [{ ...jobLink(queue, ahead.id), text: 'Open that job' }],
      };
  }
  return ofQueue;
}
