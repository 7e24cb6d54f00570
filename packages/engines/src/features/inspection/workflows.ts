import type { Context } from '../../runtime/context.ts';
import { Backfills } from '../workflow/queries/backfill.ts';
import { countAll, type WorkflowRunCounts } from '../workflow/queries/queries.ts';
import { QUEUE_PREFIX } from '../workflow/storage/format/run.ts';
import { RunStores } from '../workflow/storage/run-store.ts';
import { countEach } from './counting.ts';
import { listQueues, type QueuesOptions } from './queues.ts';

/** A workflow as listed by `shared.workflows()`, with the number of its runs in each state. */
export interface WorkflowStatus extends Pick<WorkflowRunCounts, 'capped'> {
  /** The name of the workflow. */
  readonly name: string;
  /** Runs that wait for a worker or for their key. */
  readonly queued: number;
  /** Runs that a worker is executing. */
  readonly running: number;
  /** Runs that wait for a time, a signal or a child. */
  readonly waiting: number;
  /** Runs that need a fix and a redrive. */
  readonly stuck: number;
  /** Runs whose function has returned. */
  readonly completed: number;
  /** Runs whose function has thrown. */
  readonly failed: number;
  /** Runs that were cancelled. */
  readonly cancelled: number;
  /** Runs that were stopped without compensation. */
  readonly terminated: number;
  /** Runs that have failed, or were cancelled or terminated. */
  readonly unsuccessful: number;
}

export async function listWorkflows<Tx>(context: Context<Tx>, options?: QueuesOptions): Promise<WorkflowStatus[]> {
  const workflows = (await listQueues(context, options, QUEUE_PREFIX)).map((queue) => ({
    queue,
    store: context.state(RunStores).of(queue.name.slice(QUEUE_PREFIX.length), options?.timeoutMs),
  }));
  const needingIndex = workflows.filter(({ queue }) => queue.cancelled > 0).map(({ store }) => store);
  await context.state(Backfills).ensureEach(needingIndex, options?.timeoutMs);
  return countEach(workflows, options?.limit ?? Number.MAX_SAFE_INTEGER, async ({ queue, store }, limit) => ({
    name: store.workflow,
    ...(await countAll(store, queue, limit === Number.MAX_SAFE_INTEGER ? options?.limit : limit, 'request')),
    unsuccessful: queue.cancelled,
  }));
}
