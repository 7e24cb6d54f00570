import { INTAKE_PREFIX } from '../../ports/queue-intake.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { checkAbove, checkInteger } from '../../runtime/validation/arguments.ts';
import { ACTIONS_PREFIX } from '../queue/producer/stored-actions.ts';
import { listWorkers } from '../queue/worker/worker-directory.ts';
import { countsUpTo, type QueueJobCounts } from '../queue-jobs/counts.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import { countEach } from './counting.ts';
import { isTimerQueue } from './internal-names.ts';
import type { ListOptions } from './options.ts';

/** A queue as listed by `shared.queues()`. */
export interface QueueStatus extends QueueJobCounts {
  /** The name of the queue. */
  readonly name: string;
  /**
   * For how many milliseconds the longest-waiting job has been due. Undefined if no job waits, or the store cannot
   * tell.
   */
  readonly oldestWaitingMs?: number | undefined;
}

/** Options of {@link Coordinator.queues}. */
export interface QueuesOptions extends ListOptions {
  /**
   * Stops counting a state at this number, which bounds the cost on large queues. By default only the count of finished
   * jobs stops, at 100,000.
   */
  readonly limit?: number | undefined;
}

/** An intake is listed only if it needs attention: it has dead letters, or no worker has drained it for this long. */
const UNDRAINED_MS = 10_000;

/** @param only Selects queues by the start of their names, or by a test of them. */
export async function listQueues<Tx>(
  context: Context<Tx>,
  options: QueuesOptions = {},
  only: string | ((name: string) => boolean) = '',
): Promise<QueueStatus[]> {
  const limit = checkInteger('limit', options.limit ?? Number.MAX_SAFE_INTEGER, 1);
  const timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? REQUEST_TIMEOUT_MS, 0);
  const store = queueStoreOf(context);
  const request = <T>(send: () => Promise<T>): Promise<T> =>
    withTimeout(context.env, timeoutMs, 'listing queues', send);
  const isWanted = typeof only === 'string' ? (name: string): boolean => name.startsWith(only) : only;
  const names = (await request(() => store.names())).filter((each) => isWanted(each) && !isTimerQueue(each)).toSorted();
  const counted = await countEach(names, limit, async (name, max) => ({
    name,
    ...(await request(() => countsUpTo(store, name, max === Number.MAX_SAFE_INTEGER ? options.limit : max))),
  }));
  return readEach(counted, async (queue) => {
    const oldestWaitingMs = queue.waiting === 0 ? undefined : await request(() => store.waitingMs(queue.name));
    const isHealthy = queue.dead + queue.delayed === 0 && (oldestWaitingMs ?? 0) < UNDRAINED_MS;
    if (isHealthy && [INTAKE_PREFIX, ACTIONS_PREFIX].some((prefix) => queue.name.startsWith(prefix))) return undefined;
    return { ...queue, ...(oldestWaitingMs !== undefined && { oldestWaitingMs }) };
  });
}

const EMPTY = { waiting: 0, delayed: 0, running: 0, completed: 0, dead: 0, cancelled: 0, isPaused: false };

/** Like `listQueues`, with the empty queues that have a worker, so that an idle queue has metrics. */
export async function listQueuesInUse<Tx>(context: Context<Tx>, options: QueuesOptions = {}): Promise<QueueStatus[]> {
  const queues = new Map((await listQueues(context, options)).map((queue) => [queue.name, queue]));
  for (const { queue: name } of await listWorkers(context as Context<unknown>, options.timeoutMs ?? REQUEST_TIMEOUT_MS))
    queues.getOrInsert(name, { name, ...EMPTY });
  return [...queues.keys()].sort().map((name) => queues.get(name)!);
}
