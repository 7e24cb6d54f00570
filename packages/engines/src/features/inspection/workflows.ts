import type { Context } from '../../runtime/context.ts';
import { QUEUE_PREFIX } from '../workflow/storage/format.ts';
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
  /** Runs that have failed, or were cancelled or terminated. */
  readonly unsuccessful: number;
}

export async function listWorkflows<Tx>(context: Context<Tx>, options?: QueuesOptions): Promise<WorkflowStatus[]> {
  return (await listQueues(context, options, QUEUE_PREFIX)).map((queue) => ({
    name: queue.name.slice(QUEUE_PREFIX.length),
    queued: queue.waiting,
    running: queue.running,
    waiting: queue.delayed,
    stuck: queue.dead,
    completed: queue.completed,
    unsuccessful: queue.cancelled,
  }));
}
