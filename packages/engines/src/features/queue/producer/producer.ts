/**
 * Writes new jobs to the store of one queue, with tracing and retries. It refuses a job whose chosen id is already in
 * use with other content.
 */
import type { AddedIds, NewQueueJob, QueueStore } from '../../../ports/queue-store.ts';
import { UsedIdsError } from '../../../ports/used-ids.ts';
import { sendRequest } from '../../../runtime/async/pending-request.ts';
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
import { AddBatcher, type BatchSender, isMergeable } from './add-batcher.ts';
import type { Intake } from './intake.ts';

const ADD = new Operation('queue.add');

const ATTEMPTS_MAX = 3;

export interface ProducerOptions<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly store: QueueStore<Tx>;
  readonly timeoutMs: number;
}

/** What is known of the earlier attempts of a request. */
interface Attempts {
  mayBeAdded: boolean;
}

export class Producer<Tx> implements BatchSender {
  readonly name: string;
  readonly timeoutMs: number;
  readonly usedIds: UsedJobIds;
  readonly #options: ProducerOptions<Tx>;
  readonly #meter: Meter | undefined;
  readonly #batcher: AddBatcher | undefined;

  constructor(options: ProducerOptions<Tx>) {
    this.name = options.name;
    this.timeoutMs = options.timeoutMs;
    this.#options = options;
    this.#batcher = options.store.prefersBatches === true ? options.context.state(AddBatcher) : undefined;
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
    if (!ADD.isObserved) return this.#writeBehind(jobs, tx, intake);
    return this.#traced(jobs, tx, intake);
  }

  /** After a permanent error, each job is sent again alone, so that one refused job does not fail the others. */
  sendBatch(jobs: readonly RequestedJob[]): Promise<readonly (AddedIds | Promise<AddedIds>)[]> {
    if (jobs.length === 1) return this.#store(jobs).then((ids) => [ids]);
    const attempts = { mayBeAdded: false };
    return this.#send(jobs, attempts, true).then(
      (ids) => this.#count(jobs, ids, false).map((id) => [id]),
      (error: unknown) => {
        if (isTransient(error)) throw errorAfter(attempts, error);
        return jobs.map((job) => this.#store([job], { ...attempts }));
      },
    );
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

  #traced(jobs: readonly RequestedJob[], tx: Tx | undefined, intake: Intake | undefined): Promise<AddedIds> {
    const call = this.#callOf(jobs);
    return ADD.trace(call, () => this.#writeBehind(withTraceContext(jobs, call.traceContext), tx, intake));
  }

  #writeBehind(jobs: readonly RequestedJob[], tx: Tx | undefined, intake: Intake | undefined): Promise<AddedIds> {
    return intake?.addBehind(jobs, (own) => this.#write(own, tx)) ?? this.#write(jobs, tx);
  }

  #write(jobs: readonly RequestedJob[], tx: Tx | undefined): Promise<AddedIds> {
    if (tx !== undefined) return this.#storeWithin(jobs, tx);
    const batcher = this.#batcher;
    if (batcher !== undefined && isMergeable(jobs))
      return batcher.add(this, jobs[0]!, this.#options.store.routeOf?.(this.name, jobs[0]!) ?? 0);
    batcher?.flush(this.name);
    return this.#store(jobs);
  }

  async #storeWithin(jobs: readonly RequestedJob[], tx: Tx): Promise<AddedIds> {
    const { context, name, store } = this.#options;
    if (store.completeWithin === undefined) throw noTransactions(context);
    return this.#count(jobs, await this.usedIds.add(jobs, (own) => store.add(name, own, tx)), true);
  }

  /** Stores the jobs of one call. */
  #store(jobs: readonly RequestedJob[], attempts: Attempts = { mayBeAdded: false }): Promise<AddedIds> {
    return this.usedIds
      .add(jobs, (own) => this.#send(own, attempts, false))
      .then(
        (ids) => this.#count(jobs, ids, false),
        (error: unknown) => Promise.reject(errorAfter(attempts, error)),
      );
  }

  /** @param isMerged Whether the jobs come from several calls. They do not wait together for a job that is stopping. */
  #send(jobs: readonly NewQueueJob[], attempts: Attempts, isMerged: boolean): Promise<AddedIds> {
    const { context, name, store, timeoutMs } = this.#options;
    const { env, limiters } = context;
    const startedAt = env.clock.monotonic();
    const retryIf = (error: unknown, failures: number): boolean => {
      // Such a refusal leaves open only the other jobs, and their own requests will tell.
      if (isMerged && error instanceof UsedIdsError) return false;
      attempts.mayBeAdded ||= error instanceof EngineError && error.outcome === 'unknown';
      if (error instanceof EngineError && error.reason === 'job-stopping')
        return !isMerged && env.clock.monotonic() - startedAt < timeoutMs;
      return isTransient(error) && failures < ATTEMPTS_MAX;
    };
    const options = {
      what: `request for queue ${name}`,
      limiter: limiters.calls('queue'),
      // The timeout grows with the batch. A large batch can take seconds, and retrying it meanwhile would only slow it
      // down.
      timeoutMs: timeoutMs * Math.ceil(jobs.length / PAGE_MAX),
      retry: { delayMs: 100, retryIf },
    };
    return sendRequest(env, options, () => store.add(name, jobs));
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

/** An earlier attempt may have stored the jobs, whatever the last error says. */
const errorAfter = ({ mayBeAdded }: Attempts, error: unknown): unknown =>
  mayBeAdded && error instanceof EngineError ? asUnknown(error) : error;
