/** Deletes a whole queue, except for what has been added since the page showed it. */
import { createHash } from 'node:crypto';
import type { Queue } from '@quorate/engines';
import { attach, deleteJobsAddedUntil } from '@quorate/engines/internal';
import { expectSeen, type Shared } from '../../section.ts';
import type { Action, Fact, Params, Preview } from '../../views.ts';
import { integerIn } from '../inputs.ts';
import { counted, time } from '../values.ts';

const SCHEDULES_PER_PAGE = 1000;
/** A browser waits for the response, so deleting a queue does not wait long for its running jobs. */
const WAIT_MAX_MS = 15_000;

/** @param atMs The time on the backend's clock before the jobs in `facts` were counted. */
export const deleteQueueAction = ({ name }: Queue, atMs: number, facts: readonly Fact[]): Action => ({
  label: 'Delete queue',
  name: 'delete-queue',
  params: { queue: name, asOf: String(atMs) },
  confirm: `Cancel the running jobs of ${name}, and delete all its jobs and schedules permanently?`,
  facts: [...facts, ['Added by', time(atMs)]],
  hasPreview: true,
  goTo: {},
});

async function schedulesOf(queue: Queue): Promise<{ readonly ids: readonly string[]; readonly digest: string }> {
  const ids: string[] = [];
  let cursor: string | undefined;
  do {
    const { schedules, next } = await queue.schedules.list({ cursor, limit: SCHEDULES_PER_PAGE });
    ids.push(...schedules.map(({ id }) => id));
    cursor = next;
  } while (cursor !== undefined);
  return { ids, digest: createHash('sha256').update(JSON.stringify(ids)).digest('hex').slice(0, 16) };
}

export async function previewDeletion(queue: Queue): Promise<Preview> {
  const { ids, digest } = await schedulesOf(queue);
  const { isPaused } = await queue.counts({ limit: 1 });
  const effect = `This deletes these jobs and ${counted(ids.length, 'schedule')}. Jobs that are added later stay.`;
  const pause = ' The pause ends with the queue, so workers start the next job that is added.';
  return { message: isPaused ? effect + pause : effect, isWarning: isPaused, params: { seen: digest } };
}

export async function deleteQueue(shared: Shared, queue: Queue, params: Params): Promise<string> {
  const untilMs = integerIn(params, 'asOf');
  const { ids, digest } = await schedulesOf(queue);
  expectSeen(params, digest, 'The list of schedules');
  for (const id of ids) await queue.schedules.delete(id);
  const { deleted, isEmpty } = await deleteJobsAddedUntil(
    attach(shared, 'dashboard'),
    queue.name,
    untilMs,
    WAIT_MAX_MS,
  );
  const jobs = counted(deleted, 'job');
  return isEmpty
    ? `Deleted ${queue.name} with ${jobs}. It stays listed while it has statistics of the last hour.`
    : `Deleted ${jobs}. ${queue.name} still exists, because it has received jobs since the page showed it.`;
}
