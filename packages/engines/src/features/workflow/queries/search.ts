/**
 * Finds the jobs that meet several conditions, although the index has a separate list for each condition. A list holds
 * the sort keys of its jobs, which are the strings in `JobIndexEntry.position`.
 *
 * A matching job is in the list of every condition, so scanning any one list finds all matches. Each iteration reads a
 * page of each list, and checks only the jobs of the page that reaches farthest in the sort order. So the most
 * selective condition determines the cost.
 */

import type { JobPhase } from '../../../ports/job-index.ts';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { isInRange } from '../../queue/management/finish-range.ts';
import { runIdOf } from '../storage/format/run.ts';
import { ANY_RUN, idTerm, isAmbiguous } from '../storage/format/terms.ts';
import type { RunStore } from '../storage/run-store.ts';
import { FAILING_PHASES, FAILURE_MAX_BYTES, inErrorGroup } from './failed-runs.ts';
import { beyond, ID_LENGTH, type RunQuery, TIME_DIGITS } from './filter.ts';
import { finishedJobs, finishPositionOf, follows } from './finished-jobs.ts';

const PAGE_MAX = 1000;
/**
 * The limit for sorting the runs of one state in memory. The store cannot list the queued, running or waiting runs by
 * start time. If the requested state has fewer runs than this, a search reads them all and sorts them.
 */
const UNORDERED_MAX = 10_000;
/**
 * The most runs that a search sorts in memory for an id prefix, for a range of finish times, or to order the results by
 * finish time. It is higher than `UNORDERED_MAX`, because the runs that match these conditions are often all old.
 * Beyond this limit, a search falls back to scanning from the newest run, and reads many other runs first.
 */
const SORTED_MAX = 120_000;
const SORTED_PAGE = 200;
const GROWTH = 4;

/**
 * A page of jobs that may match a query, in the query's order. `positions` has their sort keys
 * (`JobIndexEntry.position`). If `isComplete` is false, more jobs may follow this page.
 */
interface Candidates {
  readonly positions: readonly string[];
  readonly isComplete: boolean;
}

export function matches(query: RunQuery, job: StoredQueueJob): boolean {
  const { terms, phase, state, idPrefix, after = '', before = '~', finished } = query;
  const { index } = job;
  if (index === undefined || index.phase !== (phase ?? index.phase) || job.state !== (state ?? job.state)) return false;
  if (index.position <= after || index.position >= before) return false;
  if (finished !== undefined && !isInRange(finished, job)) return false;
  if (!terms.every((term) => index.terms.includes(term))) return false;
  if (idPrefix === undefined) return true;
  const prefix = idTerm(idPrefix);
  if (!index.terms.some((term) => term.startsWith(prefix))) return false;
  return !isAmbiguous(idPrefix) || runIdOf(job).startsWith(idPrefix);
}

function readOrdered(store: RunStore, query: RunQuery, limit: number): Promise<Candidates>[] {
  const { terms, phase, errorGroup, after, before, isReversed } = query;
  /** Reads the union of some lists. */
  const read = async (lists: readonly ({ term: string } | { phase: JobPhase })[]): Promise<Candidates> => {
    const pages = lists.map((list) =>
      store.call(() => store.port.search(store.queue, { ...list, after, before, isReversed }, limit)),
    );
    const all = (await Promise.all(pages)).flat().sort();
    const positions = [...new Set(isReversed ? all.reverse() : all)].slice(0, limit);
    return { positions, isComplete: all.length < limit };
  };
  const phases = phase === undefined ? errorGroup && FAILING_PHASES : [phase];
  const lists = [...terms.map((term) => [{ term }]), ...(phases ? [phases.map((each) => ({ phase: each }))] : [])];
  return (lists.length === 0 ? [[{ term: ANY_RUN }]] : lists).map(read);
}

/**
 * Returns a sorted list of the matching jobs' sort keys for each of the query's conditions `idPrefix`, `finished` and
 * `state`. The store cannot return these jobs in order, so this function reads each list whole and sorts it in memory.
 * It leaves out a list that has `size` jobs or more, or that reaches `SORTED_MAX` (`UNORDERED_MAX` for `state`).
 */
async function readUnordered(store: RunStore, query: RunQuery, size: number): Promise<(readonly string[])[]> {
  const { port, queue } = store;
  const { idPrefix, state, finished, isReversed } = query;
  const whole = async (max: number, read: (limit: number) => Promise<readonly string[]>): Promise<string[][]> => {
    // `search` multiplies `size` by `GROWTH` between calls. Once `size` reaches `max * GROWTH`, the previous call has
    // already read `max` jobs and found the list too long. Do not read it again.
    if (size >= max * GROWTH) return [];
    const limit = Math.min(size, max);
    const all = await read(limit);
    if (all.length >= limit) return [];
    const positions = [...new Set(all)].sort();
    return [isReversed ? positions.reverse() : positions];
  };
  const withPrefix = (limit: number): Promise<readonly string[]> =>
    store.call(() => port.search(queue, { prefix: idTerm(idPrefix!) }, limit));
  const inState = async (limit: number): Promise<string[]> => {
    const positions: string[] = [];
    for await (const jobs of store.pages(state!, Math.min(limit, PAGE_MAX), 0))
      if (positions.push(...jobs.map(({ index }) => index?.position ?? '')) >= limit) break;
    return positions;
  };
  const inPeriod = async (limit: number): Promise<string[]> => {
    const positions: string[] = [];
    for await (const jobs of finishedJobs(store, query, limit, 0)) {
      for (const { index } of jobs) positions.push(index!.position);
      if (positions.length >= limit) break;
    }
    return positions;
  };
  const lists = await Promise.all([
    idPrefix === undefined ? [] : whole(SORTED_MAX, withPrefix),
    finished === undefined ? [] : whole(SORTED_MAX, inPeriod),
    state === undefined ? [] : whole(UNORDERED_MAX, inState),
  ]);
  return lists.flat();
}

/** Returns the next page of a list that is completely in memory. */
function pageOf(list: readonly string[], { after = '', before = '~' }: RunQuery, limit: number): Candidates {
  const rest = list.filter((position) => position > after && position < before);
  return { positions: rest.slice(0, limit), isComplete: rest.length <= limit };
}

function better(a: Candidates, b: Candidates, isReversed: boolean): Candidates {
  if (a.isComplete !== b.isComplete) return a.isComplete ? a : b;
  if (a.isComplete) return a.positions.length <= b.positions.length ? a : b;
  return a.positions.at(-1)! < b.positions.at(-1)! === isReversed ? a : b;
}

/** Reads the jobs with the sort keys `positions`, in that order, and returns those that match `query`. */
async function matchesAt(
  store: RunStore,
  query: RunQuery,
  positions: readonly string[],
  valueMaxBytes: number | undefined,
): Promise<StoredQueueJob[]> {
  if (positions.length === 0) return [];
  const ids = positions.map((position) => position.slice(-ID_LENGTH));
  const found = await store.call(() => store.port.get(store.queue, ids, valueMaxBytes));
  // Look up by sort key, not by id. If a job has the same id but another sort key, the listed run was deleted and a new
  // run has reused its id.
  const byPosition = new Map(found.map((job) => [job.index?.position, job]));
  return positions.flatMap((position) => byPosition.get(position) ?? []).filter((job) => matches(query, job));
}

/**
 * Returns the sort keys of the jobs that meet the query's most selective condition. The condition `finished` is
 * ignored. Returns undefined if every condition has too many jobs to read within `limit`.
 */
async function shortestList(store: RunStore, query: RunQuery, limit: number): Promise<readonly string[] | undefined> {
  const [ordered, unordered] = await Promise.all([
    Promise.all(readOrdered(store, query, limit)),
    readUnordered(store, { ...query, finished: undefined }, limit),
  ]);
  const lists = [...ordered.flatMap(({ positions, isComplete }) => (isComplete ? [positions] : [])), ...unordered];
  return lists.sort((a, b) => a.length - b.length)[0];
}

/**
 * Yields the matching jobs among those with the sort keys `positions`, in order of finish time. It reads the jobs once
 * to sort them, and then again page by page, so that few are in memory at a time.
 */
async function* sortedByFinish(
  store: RunStore,
  query: RunQuery,
  positions: readonly string[],
  valueMaxBytes: number | undefined,
): AsyncGenerator<StoredQueueJob[], void> {
  const neededBytes = valueMaxBytes === undefined ? undefined : 0;
  const ends: string[] = [];
  for (let start = 0; start < positions.length; start += PAGE_MAX) {
    const jobs = await matchesAt(store, query, positions.slice(start, start + PAGE_MAX), neededBytes);
    ends.push(...jobs.map(finishPositionOf).filter((end) => follows(query, end)));
  }
  ends.sort();
  if (query.isReversed) ends.reverse();
  while (ends.length > 0) {
    const page = new Set(ends.splice(0, SORTED_PAGE));
    const starts = Array.from(page, (end) => end.slice(TIME_DIGITS));
    // Leave out a run whose finish time has changed since the sort, because it was redriven.
    const jobs = (await matchesAt(store, query, starts, valueMaxBytes)).filter((job) =>
      page.has(finishPositionOf(job)),
    );
    if (jobs.length > 0) yield jobs;
  }
}

/**
 * Yields the matching jobs, sorted by finish time. It scans the finished jobs in that order and filters them.
 *
 * The scan is slow if few jobs match. So from time to time, the function looks for a selective condition in the query,
 * such as a rare tag. A condition qualifies if the number of its jobs is less than `GROWTH` times the number scanned so
 * far. If one does, the function ends the scan, and reads and sorts that condition's jobs instead.
 */
async function* searchByFinish(
  store: RunStore,
  wanted: RunQuery,
  expected: number,
  valueMaxBytes: number | undefined,
): AsyncGenerator<StoredQueueJob[], void> {
  let query = wanted;
  let read = 0;
  let tried = 0;
  for await (const page of finishedJobs(store, wanted, expected, valueMaxBytes)) {
    const jobs = page.filter((job) => matches(wanted, job));
    if (jobs.length > 0) yield jobs;
    query = beyond(query, finishPositionOf(page.at(-1)!));
    read += page.length;
    if (read < Math.max(expected, tried) || tried === SORTED_MAX) continue;
    tried = Math.min(read * GROWTH, SORTED_MAX);
    const list = await shortestList(store, query, tried);
    if (list !== undefined) return yield* sortedByFinish(store, query, list, valueMaxBytes);
  }
}

/**
 * Yields the matching jobs in order, in non-empty pages.
 *
 * @param expected How many jobs the caller is likely to need. It sets the size of the first page.
 * @param valueMaxBytes Jobs with a larger payload or result may be returned without them.
 */
export async function* search(
  store: RunStore,
  wanted: RunQuery,
  expected: number,
  valueMaxBytes: number,
): AsyncGenerator<StoredQueueJob[], void> {
  const { errorGroup, phase } = wanted;
  if (errorGroup === undefined) return yield* searchIndex(store, wanted, expected, valueMaxBytes);
  if (phase !== undefined && !FAILING_PHASES.includes(phase)) return;
  for await (const page of searchIndex(store, wanted, expected, Math.max(valueMaxBytes, FAILURE_MAX_BYTES))) {
    const jobs = await inErrorGroup(store, page, errorGroup);
    if (jobs.length > 0) yield jobs;
  }
}

/** Like `search`, without the condition `errorGroup`. */
async function* searchIndex(
  store: RunStore,
  wanted: RunQuery,
  expected: number,
  valueMaxBytes: number,
): AsyncGenerator<StoredQueueJob[], void> {
  const maxBytes = isAmbiguous(wanted.idPrefix ?? '') ? undefined : valueMaxBytes;
  if (wanted.isByFinish) return yield* searchByFinish(store, wanted, Math.min(expected, PAGE_MAX), maxBytes);
  let query = wanted;
  let sorted: (readonly string[])[] = [];
  for (let size = Math.min(expected, PAGE_MAX); ; size *= GROWTH) {
    const limit = Math.min(size, PAGE_MAX);
    const [ordered, unordered]: [Candidates[], (readonly string[])[]] = await Promise.all([
      Promise.all(readOrdered(store, query, limit)),
      sorted.length > 0 ? sorted : readUnordered(store, query, size),
    ]);
    sorted = unordered;
    const lists = [...ordered, ...sorted.map((list) => pageOf(list, query, limit))];
    const { positions, isComplete } = lists.reduce((a, b) => better(a, b, wanted.isReversed));
    const jobs = await matchesAt(store, wanted, positions, maxBytes);
    if (jobs.length > 0) yield jobs;
    if (isComplete) return;
    query = beyond(query, positions.at(-1)!);
  }
}
