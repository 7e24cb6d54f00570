/** Reads one page of `queue.list()`. */
import type { QueueJobState, QueueStore } from '../../../ports/queue-store.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { checkInteger, checkName } from '../../../runtime/validation/arguments.ts';
import { checkState, type QueueListFilter, type QueueListOptions } from '../options.ts';
import { FINISHED, PAGE_MAX } from './bulk.ts';
import { checkReverse, finishRangeOf } from './finish-range.ts';
import { KEYED_STATES, listKeyed, selectionOf, type Target } from './keyed-jobs.ts';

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
  target: Target,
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
  if (selection !== undefined) {
    if (isEarliestFirst) throw invalid('reverse cannot be combined with key or dedupeKey');
    return listKeyed(target, { ...selection, state, range }, page);
  }
  const { name, store, request } = target;
  return request(() => store.list(name, state, page.limit, page.cursor, page.valueMaxBytes, range));
}
