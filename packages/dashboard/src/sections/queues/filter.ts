/** The conditions that select jobs. The list, its tiles and its actions all apply them from here. */
import type { Queue, QueueJobInfo, QueueJobState, QueueListFilter } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import type { Field, Params, Table } from '../../views.ts';
import { FINISH_FILTERS, finishFilterIn } from '../filters.ts';
import { nameIn, oneOf } from '../inputs.ts';
import { matches } from '../paging.ts';
import { scan } from './scan.ts';
import { isFinished } from './states.ts';

/** The jobs that match a filter are counted by reading them. */
const COUNTED_JOBS_MAX = 10_000;

const SORTS = [
  { id: 'latest', label: 'Latest first' },
  { id: 'earliest', label: 'Earliest first' },
] as const;

export const filtersOf = (state: QueueJobState): readonly Field[] => [
  { name: 'key', label: 'Key' },
  ...(isFinished(state) ? FINISH_FILTERS : []),
];

export interface JobFilter {
  /** The conditions that `queue.list()` applies. */
  readonly listed: QueueListFilter;
  /** Applies the others, if there are any. */
  readonly test: ((job: QueueJobInfo) => boolean) | undefined;
  /** Whether `test` needs the payload. */
  readonly readsPayload: boolean;
}

export function jobFilterIn(state: QueueJobState, params: Params): JobFilter {
  const { search, error } = params;
  const key = params['key'] ? nameIn(params, 'key') : undefined;
  const hasKeyIndex = state !== 'completed' && state !== 'cancelled';
  const tests: ((job: QueueJobInfo) => boolean)[] = [];
  if (key !== undefined && !hasKeyIndex) tests.push((job) => job.key === key);
  if (search) tests.push((job) => matches(params, [job.id, job.key, job.error, toJsonText(job.data)]));
  return {
    listed: {
      ...(error && { errorGroup: error }),
      ...(key !== undefined && hasKeyIndex && { key }),
      ...(isFinished(state) && finishFilterIn(params)),
    },
    test: tests.length === 0 ? undefined : (job) => tests.every((test) => test(job)),
    readsPayload: Boolean(search),
  };
}

/** Only finished jobs can be listed in both directions, and not by their key. */
export const sortsOf = (state: QueueJobState, params: Params): Table['sorts'] =>
  isFinished(state) && !params['key'] ? SORTS : undefined;

export const orderIn = (state: QueueJobState, params: Params): QueueListFilter =>
  sortsOf(state, params) ? { reverse: oneOf(params, 'sort', ['latest', 'earliest'], 'latest') === 'earliest' } : {};

export interface Matching {
  readonly count: number;
  /** Set if counting has stopped early. */
  readonly isCapped: boolean;
}

/** Counts the jobs of a state that match the filter. It makes one request even if `msMax` is 0. */
export async function countMatches(
  queue: Queue,
  state: QueueJobState,
  params: Params,
  msMax: number,
): Promise<Matching> {
  const { listed, test, readsPayload } = jobFilterIn(state, params);
  let count = 0;
  const next = await scan(queue, state, {
    filter: listed,
    jobsMax: COUNTED_JOBS_MAX,
    msMax,
    valueMaxBytes: readsPayload ? undefined : 0,
    visit(jobs) {
      count += test === undefined ? jobs.length : jobs.filter(test).length;
      return true;
    },
  });
  return { count, isCapped: next !== undefined };
}
