/** Deletes a whole queue, unless it holds more than the page has shown. */
import type { Queue, QueueCounts } from '@quorate/engines';
import { conflict } from '../../section.ts';
import type { Action, Fact, Params } from '../../views.ts';
import { integerIn } from '../inputs.ts';
import { capped, counted } from '../values.ts';
import { isFinished, QUEUE_COUNT_MAX, STATE_NAMES } from './states.ts';

const SCHEDULES_COUNT_MAX = 100;
/** A browser waits for the response, so deleting a queue does not wait long for its running jobs. */
const WAIT_MAX_MS = 15_000;

/** None of these numbers grows while workers merely process the queue. */
async function contentsOf(queue: Queue, counts: QueueCounts) {
  const { schedules } = await queue.schedules.list({ limit: SCHEDULES_COUNT_MAX + 1 });
  const sum = (states: typeof STATE_NAMES): number =>
    Math.min(
      QUEUE_COUNT_MAX + 1,
      states.reduce((total, state) => total + counts[state], 0),
    );
  return {
    jobs: sum(STATE_NAMES),
    unfinished: sum(STATE_NAMES.filter((state) => !isFinished(state))),
    schedules: schedules.length,
  };
}

export async function deleteQueueAction(queue: Queue, counts: QueueCounts, facts: readonly Fact[]): Promise<Action> {
  const { jobs, unfinished, schedules } = await contentsOf(queue, counts);
  return {
    label: 'Delete queue',
    name: 'delete-queue',
    params: { queue: queue.name, jobs: String(jobs), unfinished: String(unfinished), schedules: String(schedules) },
    confirm: `Cancel the running jobs of ${queue.name}, and delete all its jobs and schedules permanently?`,
    facts: [...facts, ['Schedules', capped(schedules, SCHEDULES_COUNT_MAX)]],
    goTo: {},
  };
}

export async function deleteQueue(queue: Queue, params: Params): Promise<string> {
  const contents = await contentsOf(queue, await queue.counts({ limit: QUEUE_COUNT_MAX + 1 }));
  if (Object.entries(contents).some(([name, count]) => count > integerIn(params, name)))
    throw conflict(
      `${queue.name} has received jobs or schedules since the page showed it, so nothing was done. Stop what adds them first.`,
    );
  return `Deleted ${queue.name} with ${counted(await queue.deleteAll({ waitMaxMs: WAIT_MAX_MS }), 'job')}.`;
}
