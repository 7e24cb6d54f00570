/** The options of queues, with their defaults and limits. */

import type { Quota } from '../../ports/backend.ts';
import type { ClaimedQueueJob, QueueJobState, QueueRetention } from '../../ports/queue-store.ts';
import { backoff } from '../../runtime/async/retry.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { IDLE_POLL_MS } from '../../runtime/async/wait-loop.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { Work } from '../../runtime/handlers/work.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import {
  boundOption,
  checkAbove,
  checkFrom,
  checkFunction,
  checkInteger,
  checkKnown,
  clampDuration,
} from '../../runtime/validation/arguments.ts';
import type { PointInTime } from '../../runtime/validation/times.ts';
import type { QueueDelay, QueueJobOptions } from '../queue-jobs/job-options.ts';
import type { QueueSchema } from '../queue-jobs/schema.ts';

/** The input type of a schema whose output is `T`. Every field is optional, because the schema may have defaults. */
type WithDefaults<T> = T extends object ? { [Key in keyof T]?: WithDefaults<T[Key]> | undefined } : T | undefined;

/** Options of {@link Coordinator.queue}. `In` is the type that `add()` accepts, and `D` the one that handlers get. */
export interface QueueOptions<In = unknown, D = In, R = unknown> {
  /**
   * Any Standard Schema, such as one of Zod or Valibot. `add()` refuses a payload that does not match. Workers check it
   * again, pass the schema's output to the handler, and dead-letter a job that does not match.
   *
   * Defaults are stored and stripped fields are not, so a generated default is the same in every attempt.
   * `add()` refuses a schema that generates values which it does not accept as input.
   */
  readonly schema?: QueueSchema<In | NoInfer<WithDefaults<In>>, D> | undefined;
  /**
   * A Standard Schema for what handlers return, which gives `result()` its type. Its output is stored. A job whose
   * result does not match is dead-lettered.
   */
  readonly result?: QueueSchema<NoInfer<WithDefaults<R>>, R> | undefined;
  /**
   * Spreads the queue over the nodes of a Redis Cluster, in up to 256 shards. The number is fixed at first use. Other
   * backends ignore it. By default, a queue keeps its stored number of shards, and a new queue has none.
   *
   * Calls reject with `mismatch` if the number differs from the stored one, or if the queue already has jobs without
   * shards. With shards:
   * - Arrival order and `priority` apply within a shard, and `addMany()` stores all or none of the jobs of one shard.
   * - `queueConcurrentMax` is refused. `queueRateLimit` applies to the whole queue.
   * - `keepMax` and `keepDeadMax` are divided among the shards, so not exactly the latest jobs are kept.
   * - `pause()` and `resume()` change one shard after another. Repeat a call that has rejected.
   * - A call that takes an id needs two requests, and adding a job with both a `key` and an `id` or `dedupeKey` needs
   *   three.
   */
  readonly shards?: number | undefined;
  /**
   * The timeout of each request of `add()`, `get()` and the other calls, in milliseconds. `addMany()` gets this time
   * for every 1,000 jobs. Default 5,000.
   */
  readonly timeoutMs?: number | undefined;
}

/** What {@link Queue.update} changes. Omitted fields stay unchanged. */
export interface QueueJobUpdate extends QueueDelay {
  /** The new priority, from -1,000 to 1,000. */
  readonly priority?: number | undefined;
}

/** Options of {@link Queue.addMany}. */
export interface QueueAddManyOptions<Tx = never> {
  /** An open transaction of the application. Jobs are added only if it commits. */
  readonly tx?: Tx | undefined;
}

/** Options of {@link Queue.add}. */
export interface QueueAddOptions<Tx = never> extends QueueJobOptions, QueueAddManyOptions<Tx> {}

/** One job for {@link Queue.addMany}. */
export interface QueueEntry<D = unknown> extends QueueJobOptions {
  /** The payload: any value that can be stored, of up to 1 MiB. */
  readonly data: D;
}

/** A job that has just finished, as `onCompleted` and `onDeadLetter` receive it. */
export interface QueueFinishedJob<D = unknown> {
  /** The id that `add()` returned. */
  readonly id: string;
  /** The job's payload as it was added, decoded from its stored form. */
  readonly data: D;
  /** The key that the job was added with. */
  readonly key: string | undefined;
  /** The number of the job's last attempt. */
  readonly attempt: number;
}

/** Options of {@link Queue.work}. */
export interface QueueWorkOptions<D = unknown, R = unknown> extends StopOptions {
  /** How many jobs this worker runs at once, up to 10,000. Default 10. */
  readonly concurrentMax?: number | undefined;
  /**
   * The most jobs of the queue that may run at once, across all processes. Set it on every worker. It also stops the
   * worker from claiming jobs ahead of its free slots.
   */
  readonly queueConcurrentMax?: number | undefined;
  /** Starts at most `max` attempts in any `windowMs`, across all workers. Set it on every worker. */
  readonly queueRateLimit?: Quota | undefined;
  /** The number of failed attempts before a job is dead-lettered. Default 20, which takes about an hour. */
  readonly attemptsMax?: number | undefined;
  /**
   * Returns the delay in milliseconds after a job's nth failure, counted from 1. By default it starts at about a second
   * and doubles up to five minutes.
   */
  readonly retryDelayMs?: ((failures: number, error: unknown) => number) | undefined;
  /** After this many milliseconds, an attempt fails and its `signal` aborts. Default 900,000 (15 minutes). */
  readonly runMaxMs?: number | undefined;
  /** Starts at most `max` attempts per key in any `windowMs`, across all workers. Jobs without a key are exempt. */
  readonly keyRateLimit?: Quota | undefined;
  /** How long after a crash of this worker its jobs run again, in milliseconds. At least 100. Default 10,000. */
  readonly ttlMs?: number | undefined;
  /**
   * How often an idle worker looks for jobs that it was not notified of, in milliseconds. Default 1,000, or 5,000 after
   * 30 idle seconds if the backend's notifications are known to arrive.
   */
  readonly pollMs?: number | undefined;
  /**
   * How long completed and cancelled jobs and their ids are kept, in milliseconds. 0 deletes them as they finish. By
   * default, jobs are kept for an hour and chosen ids for seven days. A period of more than an hour is stored with the
   * queue, and workers that do not set this option use it too.
   *
   * Once a job is deleted, `result()` rejects with `not-found`, and an `add()` whose response was lost can add it
   * again. Keep jobs for a minute or more if that matters.
   */
  readonly keepMs?: number | undefined;
  /** How long dead letters are kept, in milliseconds. By default they stay until they are redriven or deleted. */
  readonly keepDeadMs?: number | undefined;
  /**
   * Keeps only this many of the latest completed jobs, and as many cancelled ones. If the limit is above 1,000, each
   * worker may exceed it by a tenth for up to a minute. Unlimited by default.
   */
  readonly keepMax?: number | undefined;
  /** Like `keepMax`, for dead letters. Unlimited by default. */
  readonly keepDeadMax?: number | undefined;
  /**
   * Called when a job that this worker ran has been stored as completed. If the process crashes just after that, the
   * call is skipped. Like `onDeadLetter`, it does not count towards `concurrentMax`.
   */
  readonly onCompleted?: ((job: QueueFinishedJob<D>, result: R) => unknown) | undefined;
  /**
   * What a dead letter does to the later jobs of its ordered key. With `hold-key`, they wait until it is redriven or
   * deleted. With `skip`, they continue. Default `hold-key`.
   */
  readonly whenPoisoned?: 'hold-key' | 'skip' | undefined;
  /**
   * Called with the last error when this worker has dead-lettered a job. If the process crashes just after that, the
   * call is skipped.
   */
  readonly onDeadLetter?: ((job: QueueFinishedJob<D>, error: unknown) => unknown) | undefined;
}

/**
 * Options of {@link Queue.workBatches}. `sizeMax` and `concurrentMax` apply to batches, and all other options to each
 * job.
 */
export interface QueueBatchOptions<D = unknown, R = unknown> extends QueueWorkOptions<D, R> {
  /** The maximum number of jobs in a batch, up to 1,000. A worker does not wait for a batch to fill. Default 100. */
  readonly sizeMax?: number | undefined;
  /** How many batches this worker runs at once. Default 1. */
  readonly concurrentMax?: number | undefined;
}

/** Options of {@link Queue.purge} and the other methods that change up to 1,000 jobs per request. */
export interface QueueBulkOptions {
  /** Called after each request with the number of jobs examined so far, and the number that were found at the start. */
  readonly onProgress?: ((done: number, total: number) => void) | undefined;
  /** Stops before the next request. The jobs that were already changed stay so. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link Queue.redriveAll}. */
export interface QueueRedriveAllOptions extends QueueBulkOptions {
  /** Redrives only the dead letters with this key. */
  readonly key?: string;
  /** Redrives only the dead letters with this dedupe key, such as one that blocks later debounced jobs. */
  readonly dedupeKey?: string;
  /** Only the dead letters whose last error is in this group: an `id` from the `errors` of `stats()`. */
  readonly errorGroup?: string;
}

/** Options of {@link Queue.cancelAll}. */
export interface QueueCancelAllOptions extends QueueBulkOptions {
  /** Cancels only the jobs in this state. By default, both waiting and delayed jobs are cancelled. */
  readonly state?: 'waiting' | 'delayed';
  /** Cancels only the jobs with this key. */
  readonly key?: string;
}

/** Options of {@link Queue.deleteAll}. */
export interface QueueDeleteAllOptions extends QueueBulkOptions {
  /** How long to wait for running jobs to stop before rejecting with `timed-out`, in milliseconds. Default 60,000. */
  readonly waitMaxMs?: number | undefined;
}

/** Options of {@link QueueWorker.stopWhenEmpty}. */
export interface QueueEmptyOptions {
  /** Also waits for delayed jobs, for retries, and for the jobs of other workers. Default false. */
  readonly includeDelayed?: boolean | undefined;
}

/** Options of {@link Queue.result}. */
export interface QueueResultOptions {
  /** How long to wait before rejecting with `timed-out`, in milliseconds. Default 60,000. */
  readonly waitMaxMs?: number | undefined;
  /** Ends the wait. The job is not affected. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link Queue.list}. */
export interface QueueListOptions {
  /** The maximum number of jobs, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly cursor?: string | undefined;
  /** If a job's payload or result exceeds this many bytes, both are left out, and the job has `isAbridged` set. */
  readonly valueMaxBytes?: number | undefined;
}

/** Selects and orders the jobs of {@link Queue.list}. */
export interface QueueListFilter {
  /** Only the jobs with this key. The state must not be `completed` or `cancelled`. */
  readonly key?: string;
  /** Only the dead letters with this dedupe key. */
  readonly dedupeKey?: string;
  /**
   * Only the jobs whose last error is in this group: an `id` from the `errors` of `stats()`. Completed and cancelled
   * jobs are in no group. Errors have no index, so the other jobs of the state are read too. A page ends after about
   * 5,000 of them even if it is empty, so follow `next` until it is undefined.
   */
  readonly errorGroup?: string;
  /** Only the jobs that have finished at this time or later. The state must be `completed`, `dead` or `cancelled`. */
  readonly finishedSince?: PointInTime | undefined;
  /** Only the jobs that have finished before this time. */
  readonly finishedUntil?: PointInTime | undefined;
  /** Lists finished jobs earliest first. It cannot be combined with `key` or `dedupeKey`. */
  readonly reverse?: boolean | undefined;
}

/** Options of {@link Queue.counts}. */
export interface QueueCountOptions extends Pick<QueueListFilter, 'errorGroup'> {
  /**
   * Stops counting a state after reading this many jobs, which bounds the cost on a large queue. The default is 100,000
   * for finished jobs and with `errorGroup`, and otherwise unlimited.
   */
  readonly limit?: number | undefined;
}

const HOUR_MS = 3_600_000;
/** A period that never ends. */
export const FOREVER_MS: number = clampDuration(Number.POSITIVE_INFINITY);
const KEEP_DEFAULTS = { keepMs: HOUR_MS, keepIdsMs: 7 * 24 * HOUR_MS };
const COUNT_MAX = 1_000_000_000;
const RUNNING_MAX = 10_000;

export interface WorkSettings
  extends Omit<QueueRetention, 'keepMs' | 'keepIdsMs'>,
    Pick<QueueWorkOptions, 'queueConcurrentMax' | 'queueRateLimit' | 'onCompleted' | 'onDeadLetter'> {
  /** Whether a dead letter keeps the slot of its ordered key. */
  readonly holdsKeys: boolean;
  /** The maximum number of concurrent handler calls. */
  readonly concurrentMax: number;
  /** The maximum number of jobs per handler call. */
  readonly sizeMax: number;
  readonly attemptsMax: number;
  readonly retryDelayMs: (failures: number, error: unknown) => number;
  readonly defaultDelayMs: (failures: number) => number;
  readonly runMaxMs: number;
  readonly keyRateLimit: Quota | undefined;
  readonly ttlMs: number;
  readonly pollMs: number;
  /** Whether an idle worker may poll less often than every `pollMs`. */
  readonly backsOff: boolean;
  /**
   * The worker's `keepMs` option. If undefined, the `keepMs` stored for the queue applies, or else `defaults.keepMs`.
   */
  readonly keepMs: number | undefined;
  readonly defaults: Pick<QueueRetention, 'keepMs' | 'keepIdsMs'> & { readonly sweeper?: Sweeper };
  /** The versions of the jobs that the worker claims, besides the jobs without one. */
  readonly versions?: readonly number[] | undefined;
  /**
   * The name of a workflow's signal queue. Only workflows set it. If it is set, a claim also returns, for each job:
   * - the length and the last record of the job's journal and of its inbox;
   * - whether the signal queue has no unfinished job whose key is the claimed job's id.
   *
   * See `QueueClaimRequest.keyQueue`.
   */
  readonly keyQueue?: string | undefined;
  /**
   * Returns the kind, name and id by which the application knows a job, for example as a workflow's run. Must not
   * throw.
   */
  readonly identify?: ((job: ClaimedQueueJob) => Pick<Work, 'kind' | 'name' | 'id'>) | undefined;
  /**
   * True for the worker of a companion queue. That worker is not added to the `ProcessDirectory` and is not traced.
   * Crashes are not blamed on its jobs.
   */
  readonly isInternal?: boolean;
}

export function batchSettings(env: EngineEnv, options: QueueBatchOptions): WorkSettings {
  const sizeMax = checkInteger('sizeMax', options.sizeMax ?? 100, 1, 1000);
  const concurrentMax = checkInteger('concurrentMax', options.concurrentMax ?? 1, 1, Math.floor(RUNNING_MAX / sizeMax));
  return { ...workSettings(env, options), concurrentMax, sizeMax };
}

export function workSettings(env: EngineEnv, options: QueueWorkOptions): WorkSettings {
  const defaultDelayMs = backoff(env, { baseMs: 1000, capMs: 300_000, jitter: { kind: 'around', part: 0.25 } });
  const retryDelayMs = boundOption(options, 'retryDelayMs') ?? defaultDelayMs;
  checkFunction('retryDelayMs', retryDelayMs);
  const [onCompleted, onDeadLetter] = [boundOption(options, 'onCompleted'), boundOption(options, 'onDeadLetter')];
  if (onCompleted !== undefined) checkFunction('onCompleted', onCompleted);
  if (onDeadLetter !== undefined) checkFunction('onDeadLetter', onDeadLetter);
  const count = (name: 'queueConcurrentMax' | 'keepMax' | 'keepDeadMax', min: number): number | undefined =>
    options[name] === undefined ? undefined : checkInteger(name, options[name], min, COUNT_MAX);
  return {
    concurrentMax: checkInteger('concurrentMax', options.concurrentMax ?? 10, 1, RUNNING_MAX),
    sizeMax: 1,
    holdsKeys: holdsKeys(options),
    attemptsMax: checkInteger('attemptsMax', options.attemptsMax ?? 20, 1),
    retryDelayMs,
    defaultDelayMs,
    runMaxMs: checkAbove('runMaxMs', options.runMaxMs ?? HOUR_MS / 4, 0),
    keyRateLimit: checkQuota('keyRateLimit', options.keyRateLimit),
    queueRateLimit: checkQuota('queueRateLimit', options.queueRateLimit),
    queueConcurrentMax: count('queueConcurrentMax', 1),
    ttlMs: clampDuration(checkFrom('ttlMs', options.ttlMs ?? 10_000, 100)),
    pollMs: clampDuration(checkAbove('pollMs', options.pollMs ?? IDLE_POLL_MS, 0)),
    backsOff: options.pollMs === undefined,
    keepMs: options.keepMs === undefined ? undefined : clampDuration(checkFrom('keepMs', options.keepMs, 0)),
    defaults: KEEP_DEFAULTS,
    keepDeadMs: clampDuration(checkFrom('keepDeadMs', options.keepDeadMs ?? FOREVER_MS, 0)),
    keepMax: count('keepMax', 0),
    keepDeadMax: count('keepDeadMax', 0),
    onCompleted,
    onDeadLetter,
  };
}

/**
 * Validates the `whenPoisoned` of a queue worker or an outbox relay, and returns whether a dead letter holds its key.
 */
export function holdsKeys({ whenPoisoned = 'hold-key' }: Pick<QueueWorkOptions, 'whenPoisoned'>): boolean {
  if (whenPoisoned === 'hold-key' || whenPoisoned === 'skip') return whenPoisoned === 'hold-key';
  throw invalid(`whenPoisoned must be 'hold-key' or 'skip', not ${shown(whenPoisoned)}`);
}

function checkQuota(name: string, quota: Quota | undefined): Quota | undefined {
  if (quota === undefined) return undefined;
  checkKnown(name, quota, { max: true, windowMs: true });
  return {
    max: checkInteger(`${name}.max`, quota.max, 1, 10_000),
    windowMs: clampDuration(checkFrom(`${name}.windowMs`, quota.windowMs, 1)),
  };
}

export function checkState<State extends QueueJobState>(state: State, allowed: readonly State[]): State {
  if (allowed.includes(state)) return state;
  throw invalid(`state must be one of ${allowed.join(', ')}, not ${shown(state)}`);
}

/**
 * Deletes a queue's old completed and cancelled jobs, in place of the store's own retention. The store considers only a
 * job's age. So a queue needs a sweeper if some of its jobs must be kept for longer than `keepMs`, such as the child
 * runs of a workflow.
 */
export interface Sweeper {
  /** While this is true, only the sweeper deletes completed and cancelled jobs by age. The store must keep them. */
  readonly isActive: boolean;
  /** The monotonic time at which `sweep` should next be called. */
  readonly dueAt: number;
  /**
   * Deletes old jobs. The worker calls it before each call of the store's `maintain`. It does a bounded amount of work,
   * and never rejects.
   */
  sweep(keepMs: number): Promise<void>;
}
