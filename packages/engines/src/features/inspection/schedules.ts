import { readEach } from '../../runtime/async/read-each.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { checkAbove, checkInteger } from '../../runtime/validation/arguments.ts';
import { companionQueueOf } from '../queue-jobs/companion-queues.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { scheduleOwners, TIMER_QUEUE_PREFIX } from '../schedule/store.ts';
import { QUEUE_PREFIX } from '../workflow/storage/format/run.ts';
import { countEach } from './counting.ts';
import type { QueuesOptions } from './queues.ts';

/** A queue or workflow that has schedules, as listed by `shared.schedules()`. */
export interface ScheduleStatus {
  /** What its schedules start: jobs of a `queue`, or runs of a `workflow`. */
  readonly kind: 'queue' | 'workflow';
  /** The name of the queue or workflow. */
  readonly name: string;
  /** Its schedules that have a next time. One that a transaction has changed also counts until its former next time. */
  readonly active: number;
  /** For how many milliseconds a due time has been waiting for a worker, or 0. */
  readonly overdueMs: number;
}

export async function listSchedules<Tx>(context: Context<Tx>, options: QueuesOptions = {}): Promise<ScheduleStatus[]> {
  const limit = checkInteger('limit', options.limit ?? Number.MAX_SAFE_INTEGER, 1);
  const timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? REQUEST_TIMEOUT_MS, 0);
  const store = queueStoreOf(context);
  const request = <T>(send: () => Promise<T>): Promise<T> =>
    withTimeout(context.env, timeoutMs, 'listing schedules', send);
  const owners = (await scheduleOwners(context, timeoutMs)).toSorted();
  const counted = await countEach(owners, limit, async (queue, max) => {
    const timers = companionQueueOf(TIMER_QUEUE_PREFIX, queue);
    const { waiting, delayed, running } = await request(() => store.counts(timers, max));
    return { queue, timers, waiting, delayed, running };
  });
  return readEach(counted, async ({ queue, timers, waiting, delayed, running }): Promise<ScheduleStatus> => {
    const overdueMs = waiting === 0 ? 0 : await request(() => store.waitingMs(timers));
    const isWorkflow = queue.startsWith(QUEUE_PREFIX);
    return {
      kind: isWorkflow ? 'workflow' : 'queue',
      name: isWorkflow ? queue.slice(QUEUE_PREFIX.length) : queue,
      active: Math.min(limit, waiting + delayed + running),
      overdueMs,
    };
  });
}
