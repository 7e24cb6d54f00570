/** Lists and counts the jobs of a queue. */
import type { QueueJobState, QueueStore } from '../../../ports/queue-store.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { checkInteger, checkName } from '../../../runtime/validation/arguments.ts';
import { countsUpTo, FINISHED_COUNT_MAX, type QueueJobCounts } from '../../queue-jobs/counts.ts';
import { checkErrorGroup } from '../../stats/error-groups.ts';
import { checkState, type QueueCountOptions, type QueueListFilter, type QueueListOptions } from '../options.ts';
import { FINISHED, PAGE_MAX } from './bulk.ts';
import { canFail, countFailing, type DecodingTarget, failsWith, listMatching } from './failed-jobs.ts';
import { checkReverse, finishRangeOf } from './finish-range.ts';
import { KEYED_STATES, listKeyed, selectionOf } from './keyed-jobs.ts';

const STATES: readonly QueueJobState[] = ['waiting', 'delayed', 'running', ...FINISHED];

/** Validates the options of one page of jobs, and applies their defaults. */
function checkPage({ limit, cursor, valueMaxBytes }: QueueListOptions): Parameters<typeof listKeyed>[2] {
  return {
    limit: checkInteger('limit', limit ?? 100, 1, PAGE_MAX),
    cursor: cursor === undefined ? undefined : checkName(cursor, 'cursor'),
    valueMaxBytes: valueMaxBytes === undefined ? undefined : checkInteger('valueMaxBytes', valueMaxBytes, 0),
  };
}

export function listJobs(
  target: DecodingTarget,
  state: QueueJobState,
  options: QueueListOptions & QueueListFilter,
): ReturnType<QueueStore['list']> {
  const selection = selectionOf(options, state);
  checkState(state, selection === undefined ? STATES : KEYED_STATES);
  const page = checkPage(options);
  const isEarliestFirst = checkReverse(options.reverse);
  const range = isEarliestFirst ? { ...finishRangeOf(options), isEarliestFirst } : finishRangeOf(options);
  if (range !== undefined && !FINISHED.some((each) => each === state))
    throw invalid(`finishedSince, finishedUntil and reverse apply to finished jobs, and not to ${state} ones`);
  if (selection !== undefined && isEarliestFirst) throw invalid('reverse cannot be combined with key or dedupeKey');
  const { name, store, values, request } = target;
  const read = (limit: number, cursor: string | undefined): ReturnType<QueueStore['list']> =>
    selection === undefined
      ? request(() => store.list(name, state, limit, cursor, page.valueMaxBytes, range))
      : listKeyed(target, { ...selection, state, range }, { ...page, limit, cursor });
  const errorGroup = checkErrorGroup(options.errorGroup);
  if (errorGroup === undefined) return read(page.limit, page.cursor);
  if (!canFail(state)) return Promise.resolve({ jobs: [], next: undefined });
  return listMatching(read, (job) => failsWith(values, job, errorGroup), page);
}

/** Implements `queue.counts()`. */
export async function countJobs(target: DecodingTarget, options: QueueCountOptions): Promise<QueueJobCounts> {
  const { name, store, request } = target;
  const limit = options.limit === undefined ? undefined : checkInteger('limit', options.limit, 1);
  const errorGroup = checkErrorGroup(options.errorGroup);
  if (errorGroup === undefined) return request(() => countsUpTo(store, name, limit));
  const counts = { ...(await request(() => store.counts(name, 1))) };
  const capped: QueueJobState[] = [];
  for (const state of STATES.filter((each) => counts[each] > 0)) {
    const { count, isCapped } = await countFailing(target, state, errorGroup, limit ?? FINISHED_COUNT_MAX);
    counts[state] = count;
    if (isCapped) capped.push(state);
  }
  return capped.length === 0 ? counts : { ...counts, capped };
}
