/** Finds the unfinished jobs and the dead letters of one key, and the dead letters of one dedupe key. */
import type { FinishRange, KeyedJobs, QueueJobState, QueueStore, StoredQueueJob } from '../../../ports/queue-store.ts';
import { readEach } from '../../../runtime/async/read-each.ts';
import { invalid } from '../../../runtime/errors/engine-error.ts';
import { checkName } from '../../../runtime/validation/arguments.ts';
import { storedDedupeKeyOf } from '../../queue-jobs/debounce-keys.ts';
import { optionsIn } from '../../queue-jobs/new-jobs.ts';
import { isInRange } from './finish-range.ts';

export const UNFINISHED: readonly QueueJobState[] = ['delayed', 'waiting', 'running'];

/** The states that can be listed by key. */
export const KEYED_STATES: readonly QueueJobState[] = [...UNFINISHED, 'dead'];

export const SCAN_PAGE = 1000;
const KEYS_AT_ONCE = 4;

/** The most jobs in a page that may include large payloads or results, which can have 1 MiB each. */
const LARGE_JOBS_MAX = 100;

export interface Target {
  readonly name: string;
  readonly store: Omit<QueueStore, 'add' | 'completeWithin'>;
  request<T>(send: () => Promise<T>): Promise<T>;
}

/** Selects jobs by either a key or a dedupe key. */
export type Selection = { readonly key?: string | undefined; readonly dedupeKey?: string | undefined };

/** Validates the `key` or `dedupeKey` option of a call on the jobs in `state`. Returns undefined if neither is set. */
export function selectionOf({ key, dedupeKey }: Selection, state: QueueJobState): Selection | undefined {
  if (dedupeKey === undefined) return key === undefined ? undefined : { key: checkName(key, 'key') };
  if (key !== undefined || state !== 'dead') throw invalid('dedupeKey selects only dead letters, and without a key');
  return { dedupeKey: checkName(dedupeKey, 'dedupeKey') };
}

function isSelected(job: StoredQueueJob, { key, dedupeKey }: Selection): boolean {
  if (dedupeKey === undefined) return job.key === key;
  const stored = optionsIn(job.options).dedupeKey;
  return stored !== undefined && (stored === dedupeKey || stored === storedDedupeKeyOf(dedupeKey, job.key));
}

/**
 * Returns one page of the ids of the jobs that have the `key` or `dedupeKey` of `filter`. It lists dead letters if
 * `filter.isDead` is set, and otherwise unfinished jobs.
 */
async function keyedPage(
  { name, store, request }: Target,
  filter: Selection & { readonly isDead: boolean },
  limit: number,
  cursor: string | undefined,
): Promise<KeyedJobs> {
  const { key, isDead } = filter;
  const method = isDead ? 'listDeadOfKey' : 'listKey';
  if (key !== undefined) return request(() => store[method](name, key, limit, cursor));
  // Stores cannot list by dedupe key, so all jobs are read and filtered, one state after another. The first character
  // of the cursor is an index into `states`, and the rest is the store's cursor.
  const states = isDead ? (['dead'] as const) : UNFINISHED;
  const part = Number(cursor?.[0] ?? 0);
  const { jobs, next } = await request(() => store.list(name, states[part]!, limit, cursor?.slice(1) || undefined, 0));
  const following = part + 1 < states.length ? `${part + 1}` : undefined;
  return {
    ids: jobs.filter((job) => isSelected(job, filter)).map(({ id }) => id),
    next: next ? part + next : following,
  };
}

/** Returns the ids on all pages of `keyedPage`, each once. */
export async function keyedIds(target: Target, filter: Parameters<typeof keyedPage>[1]): Promise<string[]> {
  const found = new Set<string>();
  let cursor: string | undefined;
  do {
    const page = await keyedPage(target, filter, SCAN_PAGE, cursor);
    for (const id of page.ids) found.add(id);
    cursor = page.next;
  } while (cursor !== undefined);
  return [...found];
}

/**
 * Returns the ids of dead letters in the order in which to redrive them, so that those of a key run in the order in
 * which they were added. Only the store knows that order, because jobs of one call have the same time.
 */
export async function inKeyOrder(
  target: Target,
  jobs: readonly Pick<StoredQueueJob, 'id' | 'key'>[],
): Promise<string[]> {
  const lines = await readEach(
    [...Map.groupBy(jobs, ({ key }) => key)],
    async ([key, line]) => {
      const ids = new Set(line.map(({ id }) => id));
      if (key === undefined || ids.size === 1) return [...ids];
      return (await keyedIds(target, { key, isDead: true })).filter((id) => ids.has(id)).reverse();
    },
    KEYS_AT_ONCE,
  );
  return lines.flat();
}

/** Yields the jobs of a state in pages, without their payloads and results. */
export async function* pagesOf(
  { name, store, request }: Target,
  state: QueueJobState,
  range?: FinishRange,
): AsyncGenerator<Awaited<ReturnType<QueueStore['list']>>> {
  let cursor: string | undefined;
  do {
    const page = await request(() => store.list(name, state, SCAN_PAGE, cursor, 0, range));
    yield page;
    cursor = page.next;
  } while (cursor !== undefined);
}

/**
 * Whether the queue has jobs that are running, or that will start without an operator's action. False if it is paused.
 */
export async function hasJobsToWaitFor(target: Target): Promise<boolean> {
  const { name, store, request } = target;
  const { waiting, delayed, running, dead, isPaused } = await request(() => store.counts(name, 1));
  if (isPaused || waiting + delayed + running === 0) return false;
  return delayed + running > 0 || dead === 0 || !(await areAllHeld(target));
}

/** Returns up to `limit` of the dead letters that hold an ordered key, latest first, however many others there are. */
export async function keyHolders(target: Target, limit: number): Promise<StoredQueueJob[]> {
  const holders: StoredQueueJob[] = [];
  for await (const { jobs } of pagesOf(target, 'dead', { holdsKey: true }))
    if (holders.push(...jobs.filter(({ holdsKey }) => holdsKey)) >= limit) break;
  return holders.slice(0, limit);
}

/** Whether every waiting job is blocked by a dead letter that holds its ordered key. */
async function areAllHeld(target: Target): Promise<boolean> {
  const held = new Set((await keyHolders(target, Number.POSITIVE_INFINITY)).map(({ key }) => key));
  if (held.size === 0) return false;
  for await (const { jobs } of pagesOf(target, 'waiting')) if (jobs.some(({ key }) => !held.has(key))) return false;
  return true;
}

/**
 * Reads the jobs with these ids, in order. Returns those that have the key or dedupe key of `filter`, and are in one of
 * `filter.states`.
 */
export async function readKeyed(
  { name, store, request }: Target,
  filter: Selection & { readonly states: readonly QueueJobState[] },
  ids: readonly string[],
  valueMaxBytes: number | undefined,
): Promise<StoredQueueJob[]> {
  if (ids.length === 0) return [];
  const found = new Map((await request(() => store.get(name, ids, valueMaxBytes))).map((job) => [job.id, job]));
  return [...new Set(ids)]
    .flatMap((id) => found.get(id) ?? [])
    .filter((job) => isSelected(job, filter) && filter.states.includes(job.state));
}

/** Like `QueueStore.list`, but returns only the jobs with the `key` or `dedupeKey` of `filter`. */
export async function listKeyed(
  target: Target,
  filter: Selection & { readonly state: QueueJobState; readonly range?: FinishRange | undefined },
  page: { readonly limit: number; readonly cursor: string | undefined; readonly valueMaxBytes: number | undefined },
): Promise<{ readonly jobs: readonly StoredQueueJob[]; readonly next: string | undefined }> {
  const { state, range } = filter;
  const { valueMaxBytes } = page;
  const limit = (valueMaxBytes ?? Infinity) > 65_536 ? Math.min(page.limit, LARGE_JOBS_MAX) : page.limit;
  for (let { cursor } = page; ;) {
    const { ids, next } = await keyedPage(target, { ...filter, isDead: state === 'dead' }, limit, cursor);
    const found = await readKeyed(target, { ...filter, states: [state] }, ids, valueMaxBytes);
    const jobs = found.filter((job) => range === undefined || isInRange(range, job));
    if (jobs.length > 0 || next === undefined) return { jobs, next };
    cursor = next;
  }
}
