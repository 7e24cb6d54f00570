/**
 * Writes new jobs to the store of one queue, with tracing and retries. It refuses a job whose chosen id is already in
 * use with other content.
 */
import type { AddedIds, QueueStore } from '../../../ports/queue-store.ts';
import { retry } from '../../../runtime/async/retry.ts';
import type { Context } from '../../../runtime/context.ts';
import { isTransient } from '../../../runtime/errors/classify.ts';
import { asUnknown, EngineError } from '../../../runtime/errors/engine-error.ts';
import { syncStoresOf } from '../../../runtime/sync-stores.ts';
import { Operation } from '../../../runtime/tracing/operation.ts';
import { withTraceContext } from '../../queue-jobs/new-jobs.ts';
import { noTransactions } from '../../queue-jobs/store.ts';
import { type RequestedJob, UsedJobIds } from '../../queue-jobs/used-ids.ts';
import { Meter } from '../../stats/meter.ts';
import { PAGE_MAX } from '../management/bulk.ts';
import { countWaiting, subjectOfQueue } from '../worker/job-stats.ts';
import type { Intake } from './intake.ts';

const ADD = new Operation('queue.add');

const ATTEMPTS_MAX = 3;

export interface ProducerOptions<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly store: QueueStore<Tx>;
  readonly timeoutMs: number;
  request<T>(send: () => Promise<T>, timeoutMs: number): Promise<T>;
}

export class Producer<Tx> {
  readonly usedIds: UsedJobIds;
  readonly #options: ProducerOptions<Tx>;
  readonly #meter: Meter | undefined;

  constructor(options: ProducerOptions<Tx>) {
    this.#options = options;
    this.usedIds = new UsedJobIds(options.context.values, options.name);
    // Only ordinary queues count their added jobs here. A workflow records the statistics of its runs itself.
    const subject = subjectOfQueue(options.name);
    this.#meter = subject?.startsWith('queue/') ? Meter.of(options.context, subject, null, countWaiting) : undefined;
  }

  /**
   * Stores `jobs`, in the transaction `tx` if there is one.
   *
   * @param intake The queue's intake. Its jobs with the same id or key as one of `jobs` are moved to the queue first.
   */
  add(jobs: readonly RequestedJob[], tx: Tx | undefined, intake?: Intake): Promise<AddedIds> {
    const write = (own: readonly RequestedJob[]): Promise<AddedIds> =>
      intake?.addBehind(own, (each) => this.#write(each, tx)) ?? this.#write(own, tx);
    if (!ADD.isObserved) return write(jobs);
    const call = this.#callOf(jobs);
    return ADD.trace(call, () => write(withTraceContext(jobs, call.traceContext)));
  }

  /** Like `add`, in a synchronous transaction. */
  addWithin(tx: Tx, jobs: readonly RequestedJob[]): AddedIds {
    const { context, name } = this.#options;
    const { queues } = syncStoresOf(context, tx);
    const call = this.#callOf(jobs);
    const endTrace = ADD.isObserved ? ADD.begin(call) : undefined;
    try {
      const traced = withTraceContext(jobs, call.traceContext);
      const ids = this.usedIds.addSynchronously(traced, (own) => queues.add(name, own));
      this.#count(jobs, ids, true);
      endTrace?.();
      return ids;
    } catch (error) {
      endTrace?.(error);
      throw error;
    }
  }

  #callOf(jobs: readonly RequestedJob[]) {
    const { context, name } = this.#options;
    return { engine: context.backend.name, name, count: jobs.length, traceContext: {} };
  }

  async #write(jobs: readonly RequestedJob[], tx: Tx | undefined): Promise<AddedIds> {
    const { context, name, store, timeoutMs, request } = this.#options;
    if (tx !== undefined) {
      if (store.completeWithin === undefined) throw noTransactions(context);
      return this.#count(jobs, await this.usedIds.add(jobs, (own) => store.add(name, own, tx)), true);
    }
    const { clock } = context.env;
    const startedAt = clock.monotonic();
    let mayBeAdded = false;
    const retryIf = (error: unknown, failures: number): boolean => {
      mayBeAdded ||= error instanceof EngineError && error.outcome === 'unknown';
      if (error instanceof EngineError && error.reason === 'job-stopping')
        return clock.monotonic() - startedAt < timeoutMs;
      return isTransient(error) && failures < ATTEMPTS_MAX;
    };
    // The timeout grows with the batch. A large batch can take seconds, and retrying it meanwhile would only slow it
    // down.
    const batchTimeoutMs = timeoutMs * Math.ceil(jobs.length / PAGE_MAX);
    const send = (): Promise<AddedIds> =>
      this.usedIds.add(jobs, (own) => request(() => store.add(name, own), batchTimeoutMs));
    const ids = await retry(context.env, send, { delayMs: 100, retryIf }).catch((error: unknown) => {
      throw mayBeAdded && error instanceof EngineError ? asUnknown(error) : error;
    });
    return this.#count(jobs, ids, false);
  }

  /**
   * Counts the new jobs in the statistics, and returns `ids`. Duplicates are not counted: for them, `ids` has the id of
   * the existing job, or undefined.
   */
  #count(jobs: readonly RequestedJob[], ids: AddedIds, isInTransaction: boolean): AddedIds {
    this.#meter?.addedJobs(
      jobs.filter(({ id }, at) => ids[at] === id).map(({ id }) => id),
      isInTransaction,
    );
    return ids;
  }
}
