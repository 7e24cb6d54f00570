/**
 * Applies a dashboard action only to the jobs that the operator saw, and not to jobs that arrived later. See
 * docs/decisions/0059-dashboard-actions-and-problems.md.
 */

import { type JobCondition, meets } from '../../../ports/job-condition.ts';
import type { QueueJobState, StoredQueueJob } from '../../../ports/queue-store.ts';
import { sendRequest } from '../../../runtime/async/pending-request.ts';
import type { Context } from '../../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { storedIdsOf } from '../../queue-jobs/job-ids.ts';
import { queueStoreOf } from '../../queue-jobs/store.ts';
import { infoOf, type QueueJobInfo } from '../job.ts';
import type { QueueListFilter, QueueListOptions } from '../options.ts';
import { BulkChange, type BulkTarget } from './bulk.ts';
import { inKeyOrder } from './keyed-jobs.ts';
import { listJobs } from './listing.ts';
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

export type JobChange = 'cancel' | 'redrive' | 'delete';

/** A job with the id under which it is stored, which differs from an id that the application has chosen. */
export interface ListedJob extends QueueJobInfo {
  readonly storedId: string;
}

/** Reads the jobs of one queue for an operator, and cancels, redrives or deletes those that the operator saw. */
export class SeenJobs {
  readonly #context: Context<unknown>;
  readonly #target: BulkTarget;

  constructor(context: Context<unknown>, queue: string) {
    this.#context = context;
    this.#target = targetOf(context, queue);
  }

  /** Reads a job without its payload and its result. */
  async get(id: string): Promise<ListedJob | undefined> {
    const { name, store, request } = this.#target;
    const [job] = await request(() => store.get(name, storedIdsOf(name, id), 0));
    return job && this.#listed(job);
  }

  /** Like `Queue.list`. */
  async list(
    state: QueueJobState,
    options: QueueListOptions & QueueListFilter,
  ): Promise<{ readonly jobs: readonly ListedJob[]; readonly next: string | undefined }> {
    const { jobs, next } = await listJobs(this.#target, state, options);
    return { jobs: jobs.map((job) => this.#listed(job)), next };
  }

  /** Changes up to `PAGE_MAX` jobs, and returns their number. A redrive keeps the order of each key. */
  async change(change: JobChange, { condition, ids = new Set() }: Seen): Promise<number> {
    const { name, store, request } = this.#target;
    if (change !== 'redrive') return request(() => store[change](name, [...ids], undefined, condition));
    const ordered = await inKeyOrder(this.#target, await request(() => store.get(name, [...ids], 0)));
    return ordered.length === 0 ? 0 : request(() => store.redrive(name, ordered, condition));
  }

  #listed(job: StoredQueueJob): ListedJob {
    return { ...infoOf(this.#context.values, job), storedId: job.id };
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
  const { env, limiters, values } = context;
  const request: BulkTarget['request'] = (send) =>
    sendRequest(
      env,
      { what: `request for queue ${name}`, limiter: limiters.calls('queue'), timeoutMs: REQUEST_TIMEOUT_MS },
      send,
    );
  return { env, values, name, store: queueStoreOf(context), request };
}
