/** The views of a job that the application gets. */

import type { QueueJobState, StoredQueueJob } from '../../ports/queue-store.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import type { Values } from '../../runtime/values/values.ts';
import { visibleKeyOf } from '../queue-jobs/debounce-keys.ts';
import type { QueueDelay } from '../queue-jobs/job-options.ts';
import { historyIn } from '../queue-jobs/new-jobs.ts';

/** The key of the method behind `shared.within(tx).complete(job)`. @internal */
export const COMPLETE_WITHIN: unique symbol = Symbol('complete');

/** One attempt of a job, as its handler receives it. `D` is the type of the payload, and `R` that of the result. */
export interface QueueJob<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx> {
  /** The id that `add()` returned. It stays the same across attempts, so it can serve as an idempotency key. */
  readonly id: string;
  /** A copy of the payload. If the queue has a schema, this is the schema's output. */
  readonly data: D;
  /** The key that the job was added with. */
  readonly key: string | undefined;
  /** The number of this attempt, from 1. Attempts that were interrupted by a graceful shutdown do not count. */
  readonly attempt: number;
  /**
   * Aborts on shutdown, on cancellation, after `runMaxMs`, when the worker has lost its claim on the job, and when work
   * that may be crashing the process must run alone.
   */
  readonly signal: AbortSignal;
  /** Reports progress: any value of up to 16 KiB. It is stored in the background, and `get()` returns it. */
  progress(value: unknown): void;
  /**
   * Adds a line of up to 2,000 characters to the job's log, which `get()` returns. The latest 16 KiB are kept. Once the
   * job has ended, as after `transaction()`, lines are dropped.
   */
  log(message: string): void;
  /**
   * Ends this attempt by throwing, and runs the job again later. The attempt does not count, even if the handler
   * catches the error. If the job has an ordered key, the later jobs of that key wait meanwhile.
   *
   * @example
   * if (!(await isReady(job.data))) return job.postpone({ delayMs: 60_000 });
   */
  postpone(until: QueueDelay): never;
  /**
   * Runs `work` in a transaction that also completes the job, so that its writes take effect exactly once. What `work`
   * returns is the job's result. Rolls back and rejects with `lease-lost` if the worker has lost its claim. Rejects
   * with `unsupported` on a backend without transactions. On SQLite, `work` must be synchronous.
   *
   * Every isolation level is supported. On PostgreSQL above `read committed`, the progress and log lines that `work`
   * reports are stored only when the attempt ends. If your own code raises the isolation level, a worker does not know
   * that until its first serialization failure. That failure costs the job one attempt.
   */
  transaction(work: (tx: Own) => R | Promise<R>): Promise<R>;
  /**
   * Completes the job as part of your own transaction. Call it last, and commit before the handler returns. If it
   * rejects, the transaction must be rolled back. After a rollback the attempt fails, even if the handler catches the
   * error. The notes on isolation levels of `transaction()` apply.
   */
  complete(tx: Tx, result?: R): Promise<void>;
  /** @internal */
  [COMPLETE_WITHIN]?(tx: Tx, result: unknown): void;
}

/**
 * Runs one attempt of a job. If the handler resolves, the job is completed. If the handler rejects, the job is retried
 * or dead-lettered.
 */
export type QueueHandler<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx> = (
  job: QueueJob<D, R, Tx, Own>,
) => R | Promise<R>;

/** A job in a batch. Only its first outcome counts. */
export interface QueueBatchJob<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx>
  extends Omit<QueueJob<D, R, Tx, Own>, 'postpone'> {
  /**
   * Runs this job again later, without counting the attempt. Unlike `postpone()` of a single job, it does not throw.
   */
  postpone(until: QueueDelay): void;
  /** Completes this job now, without waiting for the rest of the batch. */
  succeed(result?: R): void;
  /** Fails this job now. It is retried or dead-lettered as if its own handler had thrown `error`. */
  fail(error: unknown): void;
}

/**
 * Runs several jobs at once. The jobs that have no outcome yet are completed if the handler resolves, and fail if it
 * rejects. The batch's `signal` aborts once the signals of all those jobs have aborted.
 */
export type QueueBatchHandler<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx> = (
  jobs: readonly QueueBatchJob<D, R, Tx, Own>[],
  batch: { readonly signal: AbortSignal },
) => void | Promise<void>;

/** One line from `job.log()`. */
export interface QueueLogLine {
  /** The attempt that wrote it. */
  readonly attempt: number;
  /** When it was written, on the worker's clock. */
  readonly at: Date;
  /** The text. */
  readonly message: string;
}

/** The error of one attempt. Older errors lose their stack and causes if a job's errors exceed 20 KiB. */
export interface QueueAttemptError extends ErrorDetails {
  /** The attempt that failed. The count starts over after a redrive. */
  readonly attempt: number;
  /** When it failed, on the worker's clock. */
  readonly at: Date;
}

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
  /** Its priority. */
  readonly priority: number;
  /** The number of attempts so far, including one that is running. */
  readonly attempts: number;
  /** How many attempts ended because their worker crashed or stalled. */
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
  /** The message of the last failed attempt. */
  readonly error: string | undefined;
  /** The same error with its class name, code, stack and causes. */
  readonly errorDetails: ErrorDetails | undefined;
  /** The errors of the failed attempts, oldest first. */
  readonly errors: readonly QueueAttemptError[];
  /** The lines from `job.log()`, oldest first. */
  readonly log: readonly QueueLogLine[];
  /**
   * The process of its latest attempt, as `host:pid`. It is recorded once the job has logged, reported progress, failed
   * or run for a third of `ttlMs`.
   */
  readonly worker?: string;
  /**
   * True for a dead letter that blocks later jobs with its ordered key, or later debounced jobs with its dedupe key.
   */
  readonly holdsKey?: true;
  /** True for a running job after `cancel()`. It still completes if its handler returns. */
  readonly isCancelling?: true;
  /** The `dedupeKey` of a debounced job that has no `key`. */
  readonly dedupeKey?: string;
  /**
   * True if the payload or the result exceeds the option `valueMaxBytes` of `list()`. Both are omitted in that case,
   * and `data` is null.
   */
  readonly isAbridged?: true;
}

const dateOf = (ms: number | undefined): Date | undefined => (ms === undefined ? undefined : new Date(ms));

export function infoOf<D, R>(values: Values, job: StoredQueueJob): QueueJobInfo<D, R> {
  const { id = job.id, errors = [], log = [], dedupeKey, worker } = historyIn(values, job.options);
  return {
    id,
    state: job.state,
    data: values.inspect(job.data) as D,
    key: visibleKeyOf(job),
    priority: job.priority,
    attempts: job.attempt,
    crashes: job.crashes,
    addedAt: new Date(job.addedAtMs),
    runAt: dateOf(job.runAtMs),
    startedAt: dateOf(job.startedAtMs),
    finishedAt: dateOf(job.finishedAtMs),
    progress: values.inspect(job.progress),
    result: values.inspect(job.result) as R | undefined,
    error: values.inspectText(job.error),
    errorDetails: errors.at(-1)?.error,
    errors: errors.map(({ attempt, at, error }) => ({ attempt, at: new Date(at), ...error })),
    log: log.map(({ attempt, at, message }) => ({ attempt, at: new Date(at), message })),
    ...(worker !== undefined && { worker }),
    ...(job.holdsKey === true && { holdsKey: true }),
    ...(job.isCancelling === true && { isCancelling: true }),
    ...(job.key !== visibleKeyOf(job) && dedupeKey !== undefined && { dedupeKey }),
    ...(job.isAbridged === true && { isAbridged: true }),
  };
}
