import type { JobCondition } from '../../ports/job-condition.ts';
import type { JobIndexSearch, JobPhase, UnindexedJob } from '../../ports/job-index.ts';
import type {
  InboxResult,
  InboxWrite,
  JobReopening,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../ports/journal-store.ts';
import type {
  AddedIds,
  CancelledJobs,
  EndedJobState,
  FinishedJobState,
  FinishRange,
  KeyedJobs,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobChange,
  QueueJobState,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StateLimits,
  StoredQueueJob,
} from '../../ports/queue-store.ts';
import { Notifier } from '../../runtime/async/notifier.ts';
import * as index from './job-index.ts';
import * as journals from './journals.ts';
import type { QueueModel } from './queue-model.ts';

/** A queue store that runs {@link QueueModel}. A subclass supplies the tables, and makes each call atomic. */
export abstract class ModelQueues<Tx = never> implements QueueStore<Tx> {
  /** The notifiers reach only the listeners of this store object, and no other process. */
  readonly #queued = new Notifier();
  readonly #finished = new Notifier();
  readonly #emitted = new Notifier();

  /** Calls `work` with a new model of the queue, in `tx` or else in a transaction of its own. */
  protected abstract transact<T>(
    queue: string,
    access: 'read' | 'write',
    work: (model: QueueModel) => T,
    tx?: Tx,
  ): T | Promise<T>;

  abstract names(): Promise<readonly string[]>;

  /** Changes a queue, and then notifies its listeners. */
  protected async write<T>(queue: string, work: (model: QueueModel) => T, tx?: Tx): Promise<T> {
    const [result, model] = await this.transact(queue, 'write', (model) => [work(model), model] as const, tx);
    if (model.hasQueued) this.#queued.notify(queue);
    if (model.hasFinished) this.#finished.notify(queue);
    return result;
  }

  add(queue: string, jobs: readonly NewQueueJob[], tx?: Tx): Promise<AddedIds> {
    return this.write(queue, (model) => model.add(jobs), tx);
  }

  exchange(queue: string, settlements: readonly QueueSettlement[], claim?: QueueClaimRequest): Promise<QueueExchange> {
    return this.write(queue, (model) => {
      const exchange = model.exchange(settlements, claim);
      // Settlements can make jobs claimable, and `write` wakes the other workers if `hasQueued` is set. Wake them only
      // if this exchange settles jobs without a claim, because a claim takes the claimable jobs itself. The exception
      // is a claim with `versions`, which cannot take jobs of other versions. For such a claim, leave `hasQueued` as
      // the model has set it.
      if (claim?.versions === undefined) model.hasQueued = claim === undefined && settlements.length > 0;
      return exchange;
    });
  }

  extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    return this.write(queue, (model) => model.extend(claims, ttlMs));
  }

  maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    return this.write(queue, (model) => model.maintain(retention));
  }

  cancel(queue: string, ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): Promise<number> {
    return this.write(queue, (model) => model.cancel(ids, only, condition));
  }

  redrive(queue: string, which: readonly string[] | number, condition?: JobCondition): Promise<number> {
    return this.write(queue, (model) => model.redrive(which, condition));
  }

  purge(queue: string, state: EndedJobState, limit: number): Promise<number> {
    return this.write(queue, (model) => model.purge(state, limit));
  }

  update(queue: string, ids: readonly string[], change: QueueJobChange): Promise<number> {
    return this.write(queue, (model) => model.update(ids, change));
  }

  delete(queue: string, ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): Promise<number> {
    return this.write(queue, (model) => model.delete(ids, state, condition));
  }

  setPaused(queue: string, isPaused: boolean): Promise<void> {
    return this.write(queue, (model) => model.setPaused(isPaused));
  }

  async get(queue: string, ids: readonly string[], valueMaxBytes?: number): Promise<readonly StoredQueueJob[]> {
    return this.transact(queue, 'read', (model) => model.get(ids, valueMaxBytes));
  }

  async list(
    queue: string,
    state: QueueJobState,
    limit: number,
    cursor?: string,
    valueMaxBytes?: number,
    range?: FinishRange,
  ): ReturnType<QueueStore['list']> {
    return this.transact(queue, 'read', (model) => model.list(state, limit, cursor, valueMaxBytes, range));
  }

  async listKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    return this.transact(queue, 'read', (model) => model.listKey(key, limit, cursor));
  }

  async listDeadOfKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    return this.transact(queue, 'read', (model) => model.listDeadOfKey(key, limit, cursor));
  }

  async counts(queue: string, limit: number, enough?: StateLimits): Promise<QueueCounts> {
    return this.transact(queue, 'read', (model) => model.counts(limit, enough));
  }

  async waitingMs(queue: string): Promise<number> {
    return this.transact(queue, 'read', (model) => model.waitingMs);
  }

  append(queue: string, writes: readonly JournalWrite[]): Promise<readonly (number | undefined)[]> {
    return this.write(queue, (model) =>
      writes.map((write) => {
        const job = journals.append(model, write)?.job;
        return job && (job.inbox ?? 0);
      }),
    );
  }

  post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<readonly InboxResult[]> {
    return this.write(queue, (model) => writes.map((write) => journals.post(model, write, condition)));
  }

  async appendOutput(queue: string, writes: readonly OutputWrite[]): Promise<readonly boolean[]> {
    const accepted = await this.write(queue, (model) => writes.map((write) => journals.appendOutput(model, write)));
    this.notifyOutputs(queue);
    return accepted;
  }

  protected notifyOutputs(queue: string): void {
    this.#emitted.notify(queue);
  }

  reopen(queue: string, reopening: JobReopening, condition?: JobCondition): Promise<boolean> {
    return this.write(queue, (model) => journals.reopen(model, reopening, condition));
  }

  async search(queue: string, search: JobIndexSearch, limit: number): Promise<readonly string[]> {
    return this.transact(queue, 'read', (model) => index.search(model, search, limit));
  }

  async countPhase(queue: string, phase: JobPhase, limit: number): Promise<number> {
    return this.transact(queue, 'read', (model) => index.countPhase(model, phase, limit));
  }

  addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void> {
    return this.write(queue, (model) => index.addToIndex(model, jobs));
  }

  async load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage> {
    return this.transact(queue, 'read', (model) => journals.load(model, reads));
  }

  async jobsOfKey(queue: string, key: string, limit: number): Promise<readonly string[]> {
    return this.transact(queue, 'read', (model) => journals.jobsOfKey(model, key, limit));
  }

  async payloadWithin(tx: Tx, queue: string, id: string): Promise<string | undefined> {
    return this.transact(queue, 'read', (model) => journals.payload(model, id), tx);
  }

  wakeups(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#queued.listen(queue, signal);
  }

  /**
   * Announces the jobs that this store object finishes. If other processes share the store, the subclass must override
   * it with a stream that also reports their jobs, or that never yields.
   */
  async *endings(queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    yield;
    yield* this.#finished.listen(queue, signal);
  }

  /**
   * Announces the output records that this store object appends. If other processes share the store, the subclass must
   * override this method with a stream that also reports their records, or that never yields.
   */
  async *outputs(queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    yield;
    yield* this.#emitted.listen(queue, signal);
  }
}
