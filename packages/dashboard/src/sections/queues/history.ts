import type { Queue, QueueJobInfo, QueueJobState } from '@quorate/engines';
import type { History, Params, Table } from '../../views.ts';
import { historyBlock } from '../history/block.ts';
import { findWithError } from '../history/error-search.ts';

const BATCH_JOBS = 50;
const SEARCHED_STATES: readonly QueueJobState[] = ['dead', 'delayed', 'running', 'completed', 'waiting', 'cancelled'];

export const queueHistory = (queue: Queue, nowMs: number, params: Params): Promise<History> =>
  historyBlock(
    {
      read: (options) => queue.stats(options),
      items: 'jobs',
      added: 'Added',
      backlog: 'jobs that are due and waiting',
      wait: 'from due to started',
      run: 'of one attempt',
      itemsWith: ({ id, failed }) => ({ queue: queue.name, state: failed > 0 ? 'dead' : 'delayed', error: id }),
      item: (job) => ({ queue: queue.name, job }),
    },
    nowMs,
    params,
  );

/** Finds the jobs of all states that have failed at least once with the group of errors in the parameter `error`. */
export async function jobsWithError(
  queue: Queue,
  valueMaxBytes: number,
  params: Params,
): Promise<Pick<Table, 'note' | 'next'> & { readonly jobs: readonly QueueJobInfo[] }> {
  const { items, ...footer } = await findWithError<QueueJobState, QueueJobInfo>(
    {
      noun: 'job',
      states: SEARCHED_STATES,
      async read(state, cursor) {
        const { jobs, next } = await queue.list(state, { limit: BATCH_JOBS, cursor, valueMaxBytes });
        return { items: jobs, next };
      },
      errorsOf: ({ errors }) => errors,
    },
    params,
  );
  return { jobs: items, ...footer };
}
