/**
 * Bulk changes to the jobs of a queue. Each request is atomic and bounded, so a change can be interrupted and repeated.
 */

import { callListener } from '@quorate/patterns/base';
import { type JobCondition, meets } from '../../../ports/job-condition.ts';
import type {
  FinishedJobState,
  FinishRange,
  QueueCounts,
  QueueJobState,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { boundOption, checkFunction } from '../../../runtime/validation/arguments.ts';
import { FOREVER_MS, type QueueBulkOptions } from '../options.ts';
import { type DecodingTarget, failsWith } from './failed-jobs.ts';
import { inKeyOrder, keyedIds, readKeyed, type Selection, type Target, UNFINISHED } from './keyed-jobs.ts';

/**
 * The most jobs in a page of a listing, or in one request of a bulk change. It also scales the timeout of `addMany()`,
 * which is `timeoutMs` per `PAGE_MAX` jobs.
 */
export const PAGE_MAX = 1000;

export const FINISHED: readonly FinishedJobState[] = ['completed', 'dead', 'cancelled'];
/**
 * The states of jobs that have yet to run. Bulk changes handle delayed jobs first, so that a job that becomes due
 * meanwhile is still found among the waiting ones.
 */
export const QUEUED: readonly ('delayed' | 'waiting')[] = ['delayed', 'waiting'];
const STATES: readonly QueueJobState[] = [...UNFINISHED, ...FINISHED];

/** How often `deleteAll` checks whether the running jobs have ended. */
const RUNNING_POLL_MS = 100;

export interface JobFilter {
  readonly range?: FinishRange | undefined;
  readonly errorGroup?: string | undefined;
}

export interface BulkTarget extends DecodingTarget {
  readonly env: EngineEnv;
}

/**
 * Runs one operation on many jobs of a queue, such as `purge()` or `cancelAll()`, in several requests. It handles only
 * about as many jobs as it counted at the start. Otherwise it might never end, because new jobs keep arriving.
 */
export class BulkChange {
  readonly #target: BulkTarget;
  readonly #signal: AbortSignal | undefined;
  readonly #onProgress: QueueBulkOptions['onProgress'];
  #done = 0;
  #total = 0;

  constructor(target: BulkTarget, options: QueueBulkOptions) {
    this.#target = target;
    this.#signal = options.signal;
    this.#onProgress = boundOption(options, 'onProgress');
    if (this.#onProgress !== undefined) checkFunction('onProgress', this.#onProgress);
  }

  async redrive(selection?: Selection, errorGroup?: string): Promise<number> {
    if ((selection ?? errorGroup) !== undefined) return this.#redriveSelected(selection, errorGroup);
    const { name, store } = this.#target;
    return this.#inPages((await this.#begin(['dead'])).dead, (limit) => store.redrive(name, limit));
  }

  async purge(state: FinishedJobState): Promise<number> {
    const { name, store } = this.#target;
    const count = await this.#inPages((await this.#begin([state]))[state], (limit) => store.purge(name, state, limit));
    if (state === 'completed') await this.#forgetIds();
    return count;
  }

  /**
   * Deletes the expired jobs. These are completed jobs with a chosen id, of which retention has kept only the id and
   * the fingerprint.
   */
  async #forgetIds(): Promise<void> {
    const { name, store } = this.#target;
    for (let count = PAGE_MAX; count === PAGE_MAX;)
      count = await this.#request(() => store.purge(name, 'expired', PAGE_MAX));
  }

  async cancel(states: readonly QueueJobState[], key: string | undefined): Promise<number> {
    if (key !== undefined) return this.#cancelKey(states, key);
    await this.#begin(states);
    let cancelled = 0;
    for (const state of states) cancelled += await this.#cancelIn(state, { states }, true);
    return cancelled;
  }

  /**
   * Cancels and deletes all jobs, and returns their number. The queue is paused meanwhile, so that no job starts only
   * to be cancelled. Afterwards it is resumed, even if it was paused before the call.
   *
   * @param addedUntilMs Jobs that were added after this time are kept. If there are any, a queue that was paused before
   * the call stays paused.
   */
  async deleteAll(waitMaxMs: number, addedUntilMs?: number): Promise<number> {
    const { env, name, store } = this.#target;
    const { isPaused } = await this.#begin(STATES);
    const condition = addedUntilMs === undefined ? undefined : { states: STATES, addedUntilMs };
    let staysPaused = isPaused;
    await this.#request(() => store.setPaused(name, true));
    try {
      // Running jobs are cancelled twice. The first pass is needed because a running job may become queued again. The
      // second is needed because a claim that was in flight before the pause may still start a queued job.
      for (const state of ['running', ...QUEUED, 'running'] as const) await this.#cancelIn(state, condition, false);
      const deadline = env.clock.monotonic() + waitMaxMs;
      for (;;) {
        await this.#request(() => store.maintain(name, { keepMs: FOREVER_MS, keepDeadMs: FOREVER_MS }));
        const left = await (condition === undefined ? this.#purgeFinished() : this.#deleteFinished(condition));
        if (left === 0) break;
        if (env.clock.monotonic() >= deadline) throw stillRunning(name, left, waitMaxMs);
        await sleep(env, RUNNING_POLL_MS, this.#signal);
      }
      if (condition === undefined || (await this.isEmpty())) {
        await this.#forgetIds();
        staysPaused = false;
      }
    } catch (error) {
      await this.#target.request(() => store.setPaused(name, isPaused)).catch(() => {});
      throw error;
    }
    await this.#target.request(() => store.setPaused(name, staysPaused));
    return this.#done;
  }

  async isEmpty(): Promise<boolean> {
    const { name, store } = this.#target;
    const counts = await this.#request(() => store.counts(name, 1));
    return STATES.every((state) => counts[state] === 0);
  }

  async *#idsIn(state: QueueJobState, condition: JobCondition | undefined): AsyncGenerator<string[], void> {
    for await (const jobs of this.jobsIn(state, condition)) yield jobs.map(({ id }) => id);
  }

  /** Yields the ids and keys of the jobs in a state that meet a condition and a filter. A page may be empty. */
  async *jobsIn(
    state: QueueJobState,
    condition: JobCondition | undefined,
    { range, errorGroup }: JobFilter = {},
  ): AsyncGenerator<Pick<StoredQueueJob, 'id' | 'key'>[], void> {
    const { name, store, values } = this.#target;
    let cursor: string | undefined;
    // A listing of unfinished jobs stops at their initial count, because new jobs could extend it forever. Finished
    // jobs are listed latest first, so new ones do not extend their listing.
    let left = UNFINISHED.includes(state) ? (await this.#counts([state]))[state] : Number.POSITIVE_INFINITY;
    while (left > 0) {
      const { jobs, next } = await this.#request(() => store.list(name, state, PAGE_MAX, cursor, 0, range));
      yield jobs
        .filter((job) => meets(job, condition) && failsWith(values, job, errorGroup))
        .map(({ id, key }) => ({ id, key }));
      left = next === undefined ? 0 : left - jobs.length;
      cursor = next;
    }
  }

  /** Deletes the finished jobs. Returns how many jobs remain, because they were running or locked by a transaction. */
  async #purgeFinished(): Promise<number> {
    const { name, store } = this.#target;
    const counts = await this.#counts(STATES);
    let left = counts.running;
    for (const state of FINISHED)
      left += counts[state] - (await this.#inPages(counts[state], (limit) => store.purge(name, state, limit)));
    return left;
  }

  /** Like `#purgeFinished`, for the jobs that meet a condition. */
  async #deleteFinished(condition: JobCondition): Promise<number> {
    const { name, store } = this.#target;
    let left = 0;
    for await (const ids of this.#idsIn('running', condition)) left += ids.length;
    for (const state of FINISHED)
      for await (const ids of this.#idsIn(state, condition)) {
        const count = ids.length === 0 ? 0 : await this.#request(() => store.delete(name, ids, state, condition));
        this.#report(count);
        left += ids.length - count;
      }
    return left;
  }

  async #redriveSelected(selection: Selection | undefined, errorGroup: string | undefined): Promise<number> {
    const { name, store } = this.#target;
    const target: Target = { ...this.#target, request: (send) => this.#request(send) };
    const left = await this.#selectedDead(target, selection, errorGroup);
    this.#total = left.length;
    let redriven = 0;
    while (left.length > 0) {
      const ids = left.splice(0, PAGE_MAX);
      redriven += await this.#request(() => store.redrive(name, ids));
      this.#report(ids.length);
    }
    return redriven;
  }

  /** Returns the ids of the selected dead letters, in the order in which to redrive them. */
  async #selectedDead(
    target: Target,
    selection: Selection | undefined,
    errorGroup: string | undefined,
  ): Promise<string[]> {
    if (selection === undefined)
      return inKeyOrder(
        target,
        (await Array.fromAsync(this.jobsIn('dead', undefined, { errorGroup }))).flat().reverse(),
      );
    const ids = (await keyedIds(target, { ...selection, isDead: true })).reverse();
    if (errorGroup === undefined) return ids;
    const failing: string[] = [];
    while (ids.length > 0)
      for (const job of await readKeyed(target, { ...selection, states: ['dead'] }, ids.splice(0, PAGE_MAX), 0))
        if (failsWith(this.#target.values, job, errorGroup)) failing.push(job.id);
    return failing;
  }

  /**
   * Cancels the jobs of one key. Those that have a slot are cancelled last, so that no other job gets a freed slot and
   * starts.
   */
  async #cancelKey(states: readonly QueueJobState[], key: string): Promise<number> {
    const { name, store } = this.#target;
    const target = { ...this.#target, request: <T>(send: () => Promise<T>): Promise<T> => this.#request(send) };
    const left = await keyedIds(target, { key, isDead: false });
    this.#total = left.length;
    let cancelled = 0;
    while (left.length > 0) {
      const page = left.splice(0, PAGE_MAX);
      const ids = (await readKeyed(target, { key, states }, page, 0)).map(({ id }) => id);
      if (ids.length > 0) cancelled += await this.#request(() => store.cancel(name, ids, 'queued', { states }));
      this.#report(page.length);
    }
    return cancelled;
  }

  async #cancelIn(state: QueueJobState, condition: JobCondition | undefined, isProgress: boolean): Promise<number> {
    const { name, store } = this.#target;
    // When cancelling queued jobs, skip any job that has started since it was listed. A running job can complete
    // despite a cancellation, so counting it as cancelled could be wrong.
    const only = state === 'running' ? undefined : 'queued';
    let cancelled = 0;
    for await (const ids of this.#idsIn(state, condition)) {
      if (ids.length > 0) cancelled += await this.#request(() => store.cancel(name, ids, only, condition));
      if (isProgress) this.#report(ids.length);
    }
    return cancelled;
  }

  async #inPages(total: number, change: (limit: number) => Promise<number>): Promise<number> {
    let done = 0;
    while (done < total) {
      const count = await this.#request(() => change(Math.min(PAGE_MAX, total - done)));
      if (count === 0) break;
      done += count;
      this.#report(count);
    }
    return done;
  }

  async #begin(states: readonly QueueJobState[]): Promise<QueueCounts> {
    const counts = await this.#counts(states);
    this.#total = states.reduce((sum, state) => sum + counts[state], 0);
    return counts;
  }

  /** Only the counts of `states` are complete. */
  #counts(states: readonly QueueJobState[]): Promise<QueueCounts> {
    const { name, store } = this.#target;
    const enough = Object.fromEntries(STATES.filter((state) => !states.includes(state)).map((state) => [state, 1]));
    return this.#request(() => store.counts(name, Number.MAX_SAFE_INTEGER, enough));
  }

  #report(count: number): void {
    this.#done += count;
    callListener(() => this.#onProgress?.(Math.min(this.#done, this.#total), this.#total));
  }

  async #request<T>(send: () => Promise<T>): Promise<T> {
    this.#signal?.throwIfAborted();
    return this.#target.request(send);
  }
}

const stillRunning = (queue: string, count: number, waitMaxMs: number): EngineError =>
  new EngineError(
    'timed-out',
    `${count} cancelled jobs of queue ${queue} are still running or locked by a transaction after ${waitMaxMs} ms, and all others are deleted: stop their workers or end that transaction, then try again`,
  );
