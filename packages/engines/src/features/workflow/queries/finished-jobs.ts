/**
 * Reads the runs of a workflow in the order in which they finished. For retention, the stores already keep the jobs of
 * each finished state in that order, so no further index is needed.
 */
import type { FinishedJobState, FinishRange, StoredQueueJob } from '../../../ports/queue-store.ts';
import { FINISHED, PAGE_MAX } from '../../queue/management/bulk.ts';
import type { RunStore } from '../storage/run-store.ts';
import { type RunQuery, TIME_DIGITS, timeDigits } from './filter.ts';

const GROWTH = 4;

/**
 * Returns the sort key of a finished run. It begins with the finish time. Ties are broken by `JobIndexEntry.position`,
 * a string that sorts jobs in the order in which they were added.
 */
export const finishPositionOf = ({ finishedAtMs, index }: StoredQueueJob): string =>
  timeDigits(finishedAtMs!) + index!.position;

/**
 * Whether a run comes after the query's `lastFinish`, in the query's order. Always true if `lastFinish` is not set.
 *
 * @param position The run's sort key, from `finishPositionOf()`.
 */
export const follows = ({ lastFinish, isReversed }: RunQuery, position: string): boolean =>
  lastFinish === undefined || (isReversed ? position < lastFinish : position > lastFinish);

function statesOf({ phase, errorGroup }: RunQuery): readonly FinishedJobState[] {
  if (phase === undefined) return errorGroup === undefined ? FINISHED : ['dead', 'cancelled'];
  if (phase === 'open') return [];
  return [phase === 'completed' || phase === 'dead' ? phase : 'cancelled'];
}

function rangeOf({ finished = {}, lastFinish, isReversed }: RunQuery): FinishRange {
  const range = { ...finished, isEarliestFirst: !isReversed };
  if (lastFinish === undefined) return range;
  const lastMs = Number.parseInt(lastFinish.slice(0, TIME_DIGITS), 16);
  if (isReversed) return { ...range, untilMs: Math.min(lastMs + 1, finished.untilMs ?? Number.POSITIVE_INFINITY) };
  return { ...range, sinceMs: Math.max(lastMs, finished.sinceMs ?? 0) };
}

/** The progress of listing the jobs in one state. */
interface Source {
  readonly state: FinishedJobState;
  limit: number;
  cursor: string | undefined;
  /**
   * The finish time of the last job that was read, negated if the latest jobs come first, so that it never decreases.
   * It is infinity once all jobs in this state have been read.
   */
  reached: number;
}

/**
 * Yields the jobs in the query's phase and range of finish times, in non-empty pages. It checks no other condition.
 *
 * @param expected How many jobs the caller is likely to need. It sets the size of the first page.
 */
export async function* finishedJobs(
  store: RunStore,
  query: RunQuery,
  expected: number,
  valueMaxBytes: number | undefined,
): AsyncGenerator<StoredQueueJob[], void> {
  const range = rangeOf(query);
  const progressOf = ({ finishedAtMs }: StoredQueueJob): number => (query.isReversed ? -finishedAtMs! : finishedAtMs!);
  const sources = statesOf(query).map(
    (state): Source => ({ state, limit: Math.min(expected + 1, PAGE_MAX), cursor: undefined, reached: -Infinity }),
  );
  let held: { readonly job: StoredQueueJob; readonly position: string }[] = [];
  const readPage = async (source: Source): Promise<void> => {
    const { state, limit, cursor } = source;
    const { jobs, next } = await store.call(() =>
      store.port.list(store.queue, state, limit, cursor, valueMaxBytes, range),
    );
    for (const job of jobs) if (job.index !== undefined) held.push({ job, position: finishPositionOf(job) });
    source.limit = Math.min(limit * GROWTH, PAGE_MAX);
    source.cursor = next;
    if (next === undefined) source.reached = Infinity;
    else if (jobs.length > 0) source.reached = progressOf(jobs.at(-1)!);
  };
  for (let reached = -Infinity; reached < Infinity;) {
    await Promise.all(sources.filter((source) => source.reached === reached).map(readPage));
    reached = Math.min(...sources.map((source) => source.reached));
    // Jobs that finished in the same millisecond come in an order that depends on the store, and may span pages. So a
    // job stays in `held` until every source has been read past its finish time, and is only then sorted.
    const ready = held.filter(({ job, position }) => progressOf(job) < reached && follows(query, position));
    held = held.filter(({ job }) => progressOf(job) >= reached);
    ready.sort((a, b) => (a.position < b.position === query.isReversed ? 1 : -1));
    if (ready.length > 0) yield ready.map(({ job }) => job);
  }
}
