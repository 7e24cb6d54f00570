/** Lists, counts and changes the runs that match a query. */

import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { countsUpTo, FINISHED_COUNT_MAX, type QueueJobCounts } from '../../queue-jobs/counts.ts';
import type { WorkflowRunState } from '../definition/run-state.ts';
import { JOB_STATES } from '../storage/format/outcome.ts';
import { runIdOf } from '../storage/format/run.ts';
import type { RunStore } from '../storage/run-store.ts';
import { Backfills } from './backfill.ts';
import { beyond, inState, isUnfiltered, phaseOf, RUN_STATES, type RunQuery, timeDigits } from './filter.ts';
import { finishPositionOf } from './finished-jobs.ts';
import { withValues } from './large-jobs.ts';
import { matches, search } from './search.ts';

const CURSOR = /^(finished-)?(older|newer)-([\da-f]{38,120})$/;
/** While searching, payloads and results are read only up to this size. Larger ones are read once their job matches. */
const SCANNED_VALUE_MAX_BYTES = 2048;
/** A page ends early once the payloads and results of its jobs add up to this many characters. */
const PAGE_MAX_LENGTH = 16 * 2 ** 20;
const VISITS_AT_ONCE = 100;

/** Yields the jobs that match the query, with their full payloads and results. */
export async function* jobsOf(
  store: RunStore,
  query: RunQuery,
  expected: number,
): AsyncGenerator<StoredQueueJob, void> {
  await store.context.state(Backfills).ensure(store);
  for await (const page of search(store, query, expected, SCANNED_VALUE_MAX_BYTES))
    for await (const job of withValues(store, page)) if (matches(query, job)) yield job;
}

export interface JobPage {
  readonly jobs: readonly StoredQueueJob[];
  readonly next: string | undefined;
  readonly previous: string | undefined;
}

function queryFrom(query: RunQuery, cursor: string | undefined): RunQuery {
  if (cursor === undefined) return query;
  const [, order, direction, position] = (typeof cursor === 'string' && CURSOR.exec(cursor)) || [];
  if (position === undefined) throw invalid(`cursor must be the "next" value of a page, not ${shown(cursor)}`);
  if ((order !== undefined) !== (query.isByFinish === true)) throw invalid('the cursor belongs to another orderBy');
  return beyond({ ...query, isReversed: direction === 'older' }, position);
}

/** Returns one page of matching jobs. They are in the order of `wanted`, even if the cursor pages backwards. */
export async function findPage(store: RunStore, wanted: RunQuery, limit: number, cursor?: string): Promise<JobPage> {
  const query = queryFrom(wanted, cursor);
  const jobs: StoredQueueJob[] = [];
  let length = 0;
  let hasMore = false;
  for await (const job of jobsOf(store, query, limit + 1)) {
    hasMore = jobs.length === limit || length >= PAGE_MAX_LENGTH;
    if (hasMore) break;
    jobs.push(job);
    length += job.data.length + (job.result?.length ?? 0);
  }
  const isForward = query.isReversed === wanted.isReversed;
  if (!isForward) jobs.reverse();
  const cursorAt = (isOlder: boolean, job: StoredQueueJob | undefined): string | undefined => {
    const direction = isOlder ? 'older' : 'newer';
    return (
      job &&
      (query.isByFinish ? `finished-${direction}-${finishPositionOf(job)}` : `${direction}-${job.index!.position}`)
    );
  };
  const hasNext = !isForward || hasMore;
  const hasPrevious = isForward ? cursor !== undefined : hasMore;
  return {
    jobs,
    next: hasNext ? cursorAt(wanted.isReversed, jobs.at(-1)) : undefined,
    previous: hasPrevious ? cursorAt(!wanted.isReversed, jobs[0]) : undefined,
  };
}

/** The number of runs in each state. */
export interface WorkflowRunCounts extends Readonly<Record<WorkflowRunState, number>> {
  /** The finished states that may have more runs, because counting has stopped at the default limit. */
  readonly capped?: readonly WorkflowRunState[];
}

type RunCounts = Record<WorkflowRunState, number>;

const countsOf = async (count: (state: WorkflowRunState) => number | Promise<number>): Promise<RunCounts> =>
  Object.fromEntries(await Promise.all(RUN_STATES.map(async (state) => [state, await count(state)])));

/**
 * Counts all runs of a workflow by state. Failed, cancelled and terminated runs share the job state `cancelled`, so
 * they are counted in the index, up to `limit`.
 *
 * @param jobs The number of jobs in each job state.
 * @param send The name of the `store` method that sends the requests. `store.call` goes through a concurrency limiter,
 * which keeps requests from being batched. A caller that limits its own concurrency passes `'request'` instead.
 */
export async function countAll(
  store: RunStore,
  jobs: QueueJobCounts,
  limit: number | undefined,
  send: 'call' | 'request' = 'call',
): Promise<WorkflowRunCounts> {
  if (jobs.cancelled > 0) await store.context.state(Backfills).ensure(store);
  const counts = await countsOf((state) =>
    JOB_STATES[state] === 'cancelled' && jobs.cancelled > 0
      ? store[send](() => store.port.countPhase(store.queue, phaseOf(state), limit ?? FINISHED_COUNT_MAX))
      : jobs[JOB_STATES[state]],
  );
  const capped = RUN_STATES.filter((state) => phaseOf(state) !== 'open' && counts[state] === FINISHED_COUNT_MAX);
  return limit !== undefined || capped.length === 0 ? counts : { ...counts, capped };
}

export async function countRuns(store: RunStore, query: RunQuery, max: number | undefined): Promise<WorkflowRunCounts> {
  if (isUnfiltered(query))
    return countAll(store, await store.call(() => countsUpTo(store.port, store.queue, max)), max);
  const limit = max ?? Number.MAX_SAFE_INTEGER;
  await store.context.state(Backfills).ensure(store);
  const count = async (some: RunQuery): Promise<{ counts: RunCounts; total: number }> => {
    const counts = await countsOf(() => 0);
    const states = RUN_STATES.map((state) => ({ state, query: inState({ terms: [], isReversed: true }, state) }));
    let total = 0;
    for await (const jobs of search(store, { ...some, isByFinish: some.finished !== undefined }, limit, 0)) {
      for (const { state, query } of states) counts[state] += jobs.filter((job) => matches(query, job)).length;
      total += jobs.length;
      if (total >= limit) break;
    }
    return { counts, total };
  };
  // Most filters select fewer than `limit` runs. One search then counts the runs of all states.
  const { counts, total } = await count(query);
  if (total < limit) return counts;
  if (query.phase !== undefined) return countsOf((state) => Math.min(limit, counts[state]));
  return countsOf(async (state) =>
    Math.min(limit, counts[state] >= limit ? limit : (await count(inState(query, state))).total),
  );
}

/**
 * Yields the jobs with the ids in `left`, in groups, and empties `left`. The ids are those of the runs that an operator
 * was shown for the same query. A job is skipped if it has since left the query's `phase`, or no longer meets the
 * condition in `store.seen`.
 */
async function* seenGroups(
  store: RunStore,
  left: string[],
  { phase, isReversed }: RunQuery,
): AsyncGenerator<StoredQueueJob[], void> {
  while (left.length > 0) {
    const ids = left.splice(0, VISITS_AT_ONCE);
    const jobs = await store.jobs(ids);
    const found = ids.flatMap((id) => jobs.get(id) ?? []);
    // The caller knows only the millisecond in which each run started. The index also orders runs within one.
    found.sort((a, b) => ((a.index?.position ?? '') < (b.index?.position ?? '') === isReversed ? 1 : -1));
    yield found.filter((job) => store.isSeen(job) && job.index?.phase === (phase ?? job.index?.phase));
  }
}

/** Yields the matching jobs in groups. Runs that start meanwhile are left out, so that the iteration ends. */
export async function* groupsOf(store: RunStore, wanted: RunQuery): AsyncGenerator<StoredQueueJob[], void> {
  if (store.seen?.ids !== undefined) return yield* seenGroups(store, [...store.seen.ids], wanted);
  let query = wanted;
  if (!query.isReversed) {
    const { value: newest } = await jobsOf(store, { ...query, isReversed: true }, 1).next();
    if (newest === undefined) return;
    query = { ...query, before: timeDigits(newest.addedAtMs + 1) };
  }
  let group: StoredQueueJob[] = [];
  for await (const job of jobsOf(store, query, VISITS_AT_ONCE)) {
    if (!store.isSeen(job) || group.push(job) < VISITS_AT_ONCE) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}

/**
 * Calls `change` for each matching run, and returns how many calls returned true. Runs with the same key are changed
 * one after another, in the query's order. Other runs are changed concurrently.
 *
 * There is one exception if the query lists the newest runs first, as `cancelRuns` does. A run is changed immediately
 * if it has never been claimed and an older run with its key is in the same group from `groupsOf`. Such a run is in
 * line behind the older run, so cancelling it lets no other run start.
 */
export async function changeAll(
  store: RunStore,
  query: RunQuery,
  change: (id: string) => Promise<boolean>,
): Promise<number> {
  let count = 0;
  for await (const group of groupsOf(store, query)) {
    const lines = new Map<unknown, Promise<void>[]>();
    for (const job of group) {
      const earlier = lines.get(job.key ?? job) ?? [];
      const isBehind = query.isReversed && job !== group.findLast(({ key }) => key === job.key);
      const changeOne = async (): Promise<void> => {
        await Promise.all(isBehind && job.startedAtMs === undefined ? [] : earlier);
        if (await change(runIdOf(job))) count++;
      };
      lines.set(job.key ?? job, [...earlier, changeOne()]);
    }
    for (const result of await Promise.allSettled([...lines.values()].flat()))
      if (result.status === 'rejected') throw result.reason;
  }
  return count;
}
