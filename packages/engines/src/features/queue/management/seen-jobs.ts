/**
 * Applies a dashboard action only to the jobs that the operator saw, and not to jobs that arrived later. See
 * docs/decisions/0059-dashboard-actions-and-problems.md.
 */

import { type JobCondition, meets } from '../../../ports/job-condition.ts';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { queueStoreOf } from '../../queue-jobs/store.ts';
import { checkErrorGroup } from '../../stats/error-groups.ts';
import type { QueueListFilter } from '../options.ts';
import { BulkChange, type BulkTarget, type JobFilter, PAGE_MAX } from './bulk.ts';
import { finishRangeOf } from './finish-range.ts';
import { inKeyOrder } from './keyed-jobs.ts';
import { storeKeepMs } from './retention.ts';

/**
 * Describes the jobs or workflow runs that an operator saw in the dashboard. The store checks `condition` again in the
 * write that changes each of them.
 */
export interface Seen {
  readonly condition: JobCondition;
  /**
   * If set, only the jobs with these stored ids are selected. Unfinished jobs need this list: no store records when a
   * job entered an unfinished state, so a cut-off time in `condition` cannot exclude later arrivals.
   */
  readonly ids?: ReadonlySet<string> | undefined;
}

export const isSeen = (job: StoredQueueJob, { condition, ids }: Seen): boolean =>
  meets(job, condition) && (ids?.has(job.id) ?? true);

function* pagesOf(ids: Iterable<string>): Generator<string[]> {
  for (const left = [...ids]; left.length > 0;) yield left.splice(0, PAGE_MAX);
}

export type JobChange = 'cancel' | 'redrive' | 'delete';

/**
 * Lists, cancels, redrives or deletes the jobs of one queue that an operator saw in the dashboard, as selected by
 * `seen`.
 */
export class SeenJobs {
  readonly #target: BulkTarget;
  readonly #seen: Seen;
  readonly #filter: JobFilter;

  /**
   * @param filter Limits the listing to a range of finish times, or to a group of errors. The store does not check it when it
   * changes a job. A job that has finished again since the operator saw it is excluded by `seen.condition` instead.
   */
  constructor(context: Context<unknown>, queue: string, seen: Seen, filter: QueueListFilter = {}) {
    this.#filter = { range: finishRangeOf(filter), errorGroup: checkErrorGroup(filter.errorGroup) };
    this.#target = targetOf(context, queue);
    this.#seen = seen;
  }

  /** Yields the stored ids of the selected jobs, in pages. A page may be empty. */
  async *ids(): AsyncGenerator<readonly string[], void> {
    const { ids } = this.#seen;
    if (ids !== undefined) yield* pagesOf(ids);
    else for await (const jobs of this.#listed()) yield jobs.map(({ id }) => id);
  }

  async *#listed(): AsyncGenerator<Pick<StoredQueueJob, 'id' | 'key'>[], void> {
    const { condition } = this.#seen;
    for (const state of condition.states)
      yield* new BulkChange(this.#target, {}).jobsIn(state, condition, this.#filter);
  }

  async #inKeyOrder(): Promise<string[]> {
    const { name, store, request } = this.#target;
    const jobs = (this.#seen.ids === undefined ? await Array.fromAsync(this.#listed()) : []).flat().reverse();
    for (const ids of pagesOf(this.#seen.ids ?? []))
      for (const { id, key } of await request(() => store.get(name, ids, 0))) jobs.push({ id, key });
    return inKeyOrder(this.#target, jobs);
  }

  /** Changes the selected jobs page by page, and yields the number of jobs changed in each page. */
  async *change(change: JobChange): AsyncGenerator<number, void> {
    const { name, store, request } = this.#target;
    const { condition } = this.#seen;
    const send = (ids: readonly string[]): Promise<number> =>
      change === 'redrive' ? store.redrive(name, ids, condition) : store[change]!(name, ids, undefined, condition);
    const pages = change === 'redrive' ? pagesOf(await this.#inKeyOrder()) : this.ids();
    for await (const ids of pages) yield ids.length === 0 ? 0 : await request(() => send(ids));
  }
}

/** Like `Queue.deleteAll`, but keeps the schedules and the jobs that were added after `untilMs`. */
export async function deleteJobsAddedUntil(
  context: Context<unknown>,
  queue: string,
  untilMs: number,
  waitMaxMs: number,
): Promise<{ readonly deleted: number; readonly isEmpty: boolean }> {
  const target = targetOf(context, queue);
  const bulk = new BulkChange(target, {});
  const deleted = await bulk.deleteAll(waitMaxMs, untilMs);
  const isEmpty = await bulk.isEmpty();
  if (isEmpty) await target.request(() => storeKeepMs(context.backend.records, queue, undefined));
  return { deleted, isEmpty };
}

function targetOf(context: Context<unknown>, name: string): BulkTarget {
  const { env, values, limiters } = context;
  const request: BulkTarget['request'] = (send) =>
    limiters.calls('queue').run(() => withTimeout(env, REQUEST_TIMEOUT_MS, `request for queue ${name}`, send));
  return { env, values, name, store: queueStoreOf(context), request };
}
