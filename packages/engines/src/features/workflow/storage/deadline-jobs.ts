/** The stored timers of runs that have a key and a deadline. `deadline-timers.ts` handles them. */
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { companionQueueOf } from '../../queue/companions.ts';
import { newJob } from '../../queue/new-jobs.ts';
import type { RunData } from './format.ts';

export const DEADLINE_QUEUE_PREFIX = 'quorate/deadlines/';

/** The payload of a timer. */
export interface Timer {
  readonly jobId: string;
  readonly atMs: number;
}

export const deadlineQueueOf = (workflow: string): string => companionQueueOf(DEADLINE_QUEUE_PREFIX, workflow);

/** Returns a timer for each of the new runs that has a key and a deadline. */
export function deadlineTimersOf({ env }: Context<unknown>, runs: readonly NewQueueJob[]): NewQueueJob[] {
  return runs.flatMap(({ id, key, data }) => {
    const deadline = key === undefined ? undefined : (JSON.parse(data) as RunData).deadline;
    if (deadline === undefined) return [];
    const timer: Timer = { jobId: id, atMs: deadline.atMs };
    return { ...newJob(env, JSON.stringify(timer), {}), runAtMs: deadline.atMs };
  });
}
