/**
 * Serialises state updates through a single consumer (Joshi, "Patterns of Distributed Systems", 2023, Singular Update
 * Queue), so that updates never interleave at an `await`. Updates queued during one batch form the next, and can share
 * a disk write or replication round without a timer.
 *
 * The queue is bounded. `submit` rejects beyond `queuedMax`, and producers can await `room` for back-pressure.
 */
import { assert, Instant } from '../base/index.ts';
import { captureResume, type Resume } from '../resilience/async-context.ts';
import { RequestBatch } from './request-batch.ts';

export interface SingularUpdateQueueOptions {
  /** Maximum number of queued updates. Default 10,000. */
  readonly queuedMax?: number;
  /** Maximum updates per batch. Default 1,000. */
  readonly batchMax?: number;
  /** After the queue fills, `room` resolves when it falls to this size. Default: half of `queuedMax`. */
  readonly roomAt?: number;
}

/** The queue was full, so the update was not applied. */
export class QueueFullError extends Error {
  override readonly name = 'QueueFullError';
  readonly code = 'queue-full';
  readonly retryable = true;
  readonly outcome = 'not-applied';
}

/** The queue was closed before the update was applied. */
export class QueueClosedError extends Error {
  override readonly name = 'QueueClosedError';
  readonly code = 'closed';
  readonly retryable = false;
  readonly outcome = 'not-applied';
}

/**
 * Applies a batch in order and returns one result per update. If it rejects, every update in the batch rejects with
 * that error and the next batch still runs; close the queue if the error is fatal.
 *
 * It runs in the async context (`AsyncLocalStorage`) of the batch's first submitter. Set `batchMax` to 1 to give each
 * update its own context.
 */
export type ApplyUpdates<U, R> = (updates: readonly U[]) => PromiseLike<readonly R[]> | readonly R[];

interface Update<U, R> {
  readonly update: U;
  readonly resolve: (result: R) => void;
  readonly reject: (error: unknown) => void;
}

/** Batches never linger here, so `RequestBatch` needs no real time. */
const ANY_TIME: Instant = Instant.of(0);

/**
 * Applies queued updates in order, one batch at a time.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/raft/apply-queue.ts.
 */
export class SingularUpdateQueue<U, R> {
  readonly #apply: ApplyUpdates<U, R>;
  readonly #batch: RequestBatch<Update<U, R>>;
  readonly #queuedMax: number;
  readonly #batchMax: number;
  readonly #roomAt: number;
  /** For each pending batch, a callback that starts it in the async context of its first submitter. */
  readonly #resumes: Resume<void>[] = [];
  #waiters: (() => void)[] = [];
  #idleWaiters: (() => void)[] = [];
  #isRunning = false;
  #isClosed = false;

  constructor(apply: ApplyUpdates<U, R>, options: SingularUpdateQueueOptions = {}) {
    this.#apply = apply;
    this.#queuedMax = options.queuedMax ?? 10_000;
    assert(this.#queuedMax >= 1, `queuedMax must be >= 1, not ${options.queuedMax}`);
    this.#roomAt = options.roomAt ?? Math.floor(this.#queuedMax / 2);
    assert(
      this.#roomAt >= 0 && this.#roomAt < this.#queuedMax,
      `roomAt must be in [0, queuedMax), not ${options.roomAt}`,
    );
    this.#batchMax = options.batchMax ?? 1_000;
    this.#batch = new RequestBatch({
      queuedMax: this.#queuedMax,
      itemsMax: this.#batchMax,
      bytesMax: Number.POSITIVE_INFINITY,
    });
  }

  /** Number of queued updates, excluding the batch being applied. */
  get queued(): number {
    return this.#batch.queued;
  }

  /**
   * Queues an update and resolves with its result. Rejects with `QueueFullError`, `QueueClosedError`, or the error of
   * its batch.
   */
  submit(update: U): Promise<R> {
    return new Promise<R>((resolve, reject) => {
      if (this.#isClosed) return reject(new QueueClosedError('the queue is closed and accepts no more updates'));
      // Each batch is either full or empties the queue, so the queue length tells whether this update starts one.
      const isFirst = this.#batch.queued % this.#batchMax === 0;
      if (!this.#batch.add({ update, resolve, reject }, 0, ANY_TIME))
        return reject(
          new QueueFullError(`the queue is full with ${this.#queuedMax} updates: await room() before submitting`),
        );
      if (isFirst) this.#resumes.push(captureResume(this.#next));
      if (this.#isRunning) return;
      this.#isRunning = true;
      // This starts in a microtask, so that updates submitted synchronously share a batch.
      this.#startNext();
    });
  }

  /**
   * Resolves immediately if the queue is not full, otherwise when it falls to `roomAt` or closes. `submit` can still
   * reject if several producers wake together.
   */
  room(): Promise<void> {
    if (this.#isClosed || this.#batch.queued < this.#queuedMax) return Promise.resolve();
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Resolves when nothing is queued or being applied. */
  idle(): Promise<void> {
    if (!this.#isRunning) return Promise.resolve();
    return new Promise((resolve) => this.#idleWaiters.push(resolve));
  }

  /** Rejects the queued updates and lets the current batch finish. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#resumes.length = 0;
    for (const { reject } of this.#batch.clear())
      reject(new QueueClosedError('the queue was closed before this update was applied'));
    this.#wake();
  }

  #startNext(): void {
    const resume = this.#resumes.shift();
    if (resume !== undefined) return resume();
    this.#isRunning = false;
    const waiters = this.#idleWaiters;
    this.#idleWaiters = [];
    for (const resolve of waiters) resolve();
  }

  readonly #next = (): void => void this.#applyNext();

  async #applyNext(): Promise<void> {
    const batch = this.#batch.take(ANY_TIME);
    // Undefined if the queue has been closed meanwhile.
    if (batch !== undefined) {
      this.#wake();
      try {
        const results = await this.#apply(batch.map(({ update }) => update));
        assert(
          results.length === batch.length,
          `a batch of ${batch.length} updates must return one result per update, but returned ${results.length}`,
        );
        for (let i = 0; i < batch.length; i++) batch[i]!.resolve(results[i]!);
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
      this.#batch.answered();
    }
    this.#startNext();
  }

  #wake(): void {
    if (this.#waiters.length === 0 || (!this.#isClosed && this.#batch.queued > this.#roomAt)) return;
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const resolve of waiters) resolve();
  }
}
