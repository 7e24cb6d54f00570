/** The views of a job that the application gets. */
import type { QueueJobState, StoredQueueJob } from '../../ports/queue-store.ts';

/** The key of the method behind `shared.within(tx).complete(job)`. @internal */
export const COMPLETE_WITHIN: unique symbol = Symbol('complete');

/** One attempt of a job, as its handler receives it. `D` is the type of the payload, and `R` that of the result. */
export interface QueueJob<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx> {
  /** The id that `add()` returned. It stays the same across attempts, so it can serve as an idempotency key. */
  readonly id: string;
  /** The payload, after a JSON round trip. If the queue has a schema, this is the schema's output. */
  readonly data: D;
  /** The key that the job was added with. */
  readonly key: string | undefined;
  /** The number of this attempt, from 1. Attempts that were interrupted by a graceful shutdown do not count. */
  readonly attempt: number;
  /** Aborts on shutdown, on cancellation, after `runMaxMs`, and when the worker has lost its claim on the job. */
  readonly signal: AbortSignal;
  /** Reports progress: any JSON value of up to 16 KiB. It is stored in the background, and `get()` returns it. */
  progress(value: unknown): void;
  /**
   * Runs `work` in a transaction that also completes the job, so that its writes take effect exactly once. What `work`
   * returns is the job's result. Rolls back and rejects with `lease-lost` if the worker has lost its claim. Rejects
   * with `unsupported` on a backend without transactions. On SQLite, `work` must be synchronous.
   */
  transaction(work: (tx: Own) => R | Promise<R>): Promise<R>;
  /**
   * Completes the job as part of your own transaction. Call it last, and commit before the handler returns. If it
   * rejects, the transaction must be rolled back.
   */
  complete(tx: Tx, result?: R): Promise<void>;
  /** @internal */
  [COMPLETE_WITHIN]?(tx: Tx, result: unknown): void;
}

/** Runs one attempt of a job. The job is completed if it resolves, and is retried or dead-lettered if it rejects. */
export type QueueHandler<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx> = (
  job: QueueJob<D, R, Tx, Own>,
) => R | Promise<R>;

/** A job in a batch. Only its first outcome counts. */
export interface QueueBatchJob<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx>
  extends QueueJob<D, R, Tx, Own> {
  /** Completes this job now, without waiting for the rest of the batch. */
  succeed(result?: R): void;
  /** Fails this job now. It is retried or dead-lettered as if its own handler had thrown `error`. */
  fail(error: unknown): void;
}

/**
 * Runs several jobs at once. The jobs that have no outcome yet are completed if it resolves, and fail if it rejects.
 * The batch's `signal` aborts when the signals of all those jobs have.
 */
export type QueueBatchHandler<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx> = (
  jobs: readonly QueueBatchJob<D, R, Tx, Own>[],
  batch: { readonly signal: AbortSignal },
) => void | Promise<void>;

/** A snapshot of a job, from {@link Queue.get} or {@link Queue.list}. */
export interface QueueJobInfo<D = unknown, R = unknown> {
  /** The id that `add()` returned. */
  readonly id: string;
  /** The current state. */
  readonly state: QueueJobState;
  /** The payload. */
  readonly data: D;
  /** The key that it was added with. */
  readonly key: string | undefined;
  /** The priority that it was added with. */
  readonly priority: number;
  /** The number of attempts so far, including one that is running. */
  readonly attempts: number;
  /** How many of them ended because their worker crashed or stalled. */
  readonly crashes: number;
  /** When it was added. */
  readonly addedAt: Date;
  /** When it is due, if it is delayed. */
  readonly runAt: Date | undefined;
  /** When a worker last claimed it. */
  readonly startedAt: Date | undefined;
  /** When it was completed, dead-lettered or cancelled. */
  readonly finishedAt: Date | undefined;
  /** The last value that a handler passed to `progress()`. */
  readonly progress: unknown;
  /** What the handler returned. */
  readonly result: R | undefined;
  /** The error of the last failed attempt. */
  readonly error: string | undefined;
}

const dateOf = (ms: number | undefined): Date | undefined => (ms === undefined ? undefined : new Date(ms));
const parsed = (text: string | undefined): unknown => (text === undefined ? undefined : JSON.parse(text));

export const infoOf = <D, R>(job: StoredQueueJob): QueueJobInfo<D, R> => ({
  id: job.id,
  state: job.state,
  data: parsed(job.data) as D,
  key: job.key,
  priority: job.priority,
  attempts: job.attempt,
  crashes: job.crashes,
  addedAt: new Date(job.addedAtMs),
  runAt: dateOf(job.runAtMs),
  startedAt: dateOf(job.startedAtMs),
  finishedAt: dateOf(job.finishedAtMs),
  progress: parsed(job.progress),
  result: parsed(job.result) as R | undefined,
  error: job.error,
});
