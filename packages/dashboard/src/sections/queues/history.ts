import type { Queue } from '@quorate/engines';
import type { History, Params } from '../../views.ts';
import { historyBlock } from '../history/block.ts';

export const queueHistory = (queue: Queue, nowMs: number, params: Params): Promise<History> =>
  historyBlock(
    {
      read: (options) => queue.stats(options),
      items: 'jobs',
      added: 'Added',
      backlog: 'jobs that are due and waiting',
      wait: 'from due to started',
      run: 'of one attempt',
      itemsWith: ({ id }) => ({ queue: queue.name, error: id }),
      item: (job) => ({ queue: queue.name, job }),
    },
    nowMs,
    params,
  );
