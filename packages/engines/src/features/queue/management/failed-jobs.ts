/** Finds jobs by the group of their last error. No index covers errors, so this reads the jobs of a state. */
import type { QueueJobState, QueueStore, StoredQueueJob } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import type { Values } from '../../../runtime/values/values.ts';
import { historyIn } from '../../queue-jobs/new-jobs.ts';
import { isInErrorGroup } from '../../stats/error-groups.ts';
import { EXAMPLES_SEARCHED, type ExampleSource, jobIdsOf, type KeptError } from '../../stats/examples.ts';
import { KEYED_STATES, pagesOf, SCAN_PAGE, type Target } from './keyed-jobs.ts';

type Page = Awaited<ReturnType<QueueStore['list']>>;

export interface DecodingTarget extends Target {
  readonly values: Values;
}

const GROWTH = 4;
/** A page ends after reading this many jobs, or once their payloads and results have this length. */
const SCANNED_MAX = 5000;
const PAGE_MAX_LENGTH = 16 * 2 ** 20;

/** The error of a completed or cancelled job needs no attention any more, so such a job is in no group. */
export const canFail = (state: QueueJobState): boolean => KEYED_STATES.includes(state);

export function lastErrorOf(values: Values, { error, options }: StoredQueueJob): ErrorDetails | undefined {
  if (error === undefined) return undefined;
  return historyIn(values, options).errors?.at(-1)?.error ?? { name: 'Error', message: values.inspectText(error) };
}

/** Whether the last error of a job is in a group. Without a group, every job matches. */
export const failsWith = (values: Values, job: StoredQueueJob, errorGroup: string | undefined): boolean =>
  errorGroup === undefined || (canFail(job.state) && isInErrorGroup(values, lastErrorOf(values, job), errorGroup));

/** Returns up to `limit` of the jobs that `read` lists and that match. A page may be empty although more follow. */
export async function listMatching(
  read: (limit: number, cursor: string | undefined) => Promise<Page>,
  matches: (job: StoredQueueJob) => boolean,
  { limit, cursor }: { readonly limit: number; readonly cursor: string | undefined },
): Promise<Page> {
  const jobs: StoredQueueJob[] = [];
  let next = cursor;
  let scanned = 0;
  for (let size = limit; ;) {
    const page = await read(size, next);
    const found = page.jobs.filter(matches);
    const surplus = found[limit - jobs.length];
    if (surplus !== undefined) {
      // A cursor can only continue after the end of a page.
      size = page.jobs.indexOf(surplus);
      continue;
    }
    jobs.push(...found);
    scanned += page.jobs.length;
    next = page.next;
    const length = jobs.reduce((sum, { data, result = '' }) => sum + data.length + result.length, 0);
    const isFull = jobs.length === limit || length >= PAGE_MAX_LENGTH || scanned >= SCANNED_MAX;
    if (isFull || next === undefined) return { jobs, next };
    size = Math.min(size * GROWTH, SCAN_PAGE);
  }
}

/** Counts the jobs of a group among about the first `readMax` of a state. `isCapped` tells that there are more. */
export async function countFailing(
  target: DecodingTarget,
  state: QueueJobState,
  errorGroup: string,
  readMax: number,
): Promise<{ readonly count: number; readonly isCapped: boolean }> {
  // A job that moves within its state can be listed twice.
  const ids = new Set<string>();
  let read = 0;
  for await (const { jobs, next } of canFail(state) ? pagesOf(target, state) : []) {
    for (const job of jobs) if (failsWith(target.values, job, errorGroup)) ids.add(job.id);
    read += jobs.length;
    if (read >= readMax)
      return { count: Math.min(ids.size, readMax), isCapped: next !== undefined || ids.size > readMax };
  }
  return { count: ids.size, isCapped: false };
}

export function examplesOfJobs({ name, store, values, request }: DecodingTarget): ExampleSource {
  function* errorsOf(jobs: readonly StoredQueueJob[]): Generator<KeptError> {
    for (const job of jobs) {
      const { id = job.id, errors = [] } = historyIn(values, job.options);
      for (const { error } of errors.toReversed()) yield { error, id };
    }
  }
  return async function* (wanted) {
    const ids = jobIdsOf(wanted());
    if (ids.length > 0) yield* errorsOf(await request(() => store.get(name, ids, 0)));
    yield* errorsOf((await request(() => store.list(name, 'dead', EXAMPLES_SEARCHED, undefined, 0))).jobs);
  };
}
