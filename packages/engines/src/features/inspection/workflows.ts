import type { Context } from '../../runtime/context.ts';
import { countAll } from '../workflow/finding/queries.ts';
import { QUEUE_PREFIX } from '../workflow/storage/format.ts';
import { RunStores } from '../workflow/storage/run-store.ts';
import { listQueues, type QueuesOptions } from './queues.ts';

/** A workflow as listed by `shared.workflows()`, with the number of its runs in each state. */
export interface WorkflowStatus {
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
  const workflows: WorkflowStatus[] = [];
  for (const queue of await listQueues(context, options, QUEUE_PREFIX)) {
    const name = queue.name.slice(QUEUE_PREFIX.length);
    const store = context.state(RunStores).of(name, options?.timeoutMs);
    const counts = await countAll(store, queue, options?.limit ?? Number.MAX_SAFE_INTEGER);
    workflows.push({ name, ...counts, unsuccessful: queue.cancelled });
  }
  return workflows;
}
