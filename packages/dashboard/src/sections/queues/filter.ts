/** The period and the order of a list of finished jobs. */
import type { Queue, QueueJobState, QueueListFilter } from '@quorate/engines';
import type { Params, Table } from '../../views.ts';
import { FINISH_FILTERS, finishFilterIn, hasFinishFilter } from '../finish-filter.ts';
import { oneOf } from '../inputs.ts';
import { isFinished, STATES } from './states.ts';

/** The jobs of a period are counted by reading them. */
const PERIOD_COUNT_MAX = 1000;

const SORTS = [
  { id: 'latest', label: 'Latest first' },
  { id: 'earliest', label: 'Earliest first' },
] as const;

export function jobFilterIn(state: QueueJobState, params: Params): QueueListFilter {
  if (!isFinished(state)) return {};
  return { ...finishFilterIn(params), reverse: oneOf(params, 'sort', ['latest', 'earliest'], 'latest') === 'earliest' };
}

/** The controls of the list. With a period, its title has the number of jobs, because the tiles count all. */
export async function jobFilterParts(queue: Queue, state: QueueJobState, params: Params): Promise<Partial<Table>> {
  if (!isFinished(state)) return {};
  const controls = { filters: FINISH_FILTERS, sorts: SORTS };
  if (!hasFinishFilter(params)) return controls;
  const { jobs, next } = await queue.list(state, {
    ...finishFilterIn(params),
    limit: PERIOD_COUNT_MAX,
    valueMaxBytes: 0,
  });
  const { title } = STATES[state];
  return {
    ...controls,
    title: `${title} in this period: ${jobs.length.toLocaleString('en')}${next === undefined ? '' : '+'}`,
  };
}
