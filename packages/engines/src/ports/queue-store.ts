/**
 * The storage of job queues. Retries, prefetching, timeouts and shutdown are the worker's job, so that they behave the
 * same on every backend. See docs/internals/queues.md.
 */

import type { JobCondition } from './job-condition.ts';
import type { JobIndexEntry } from './job-index.ts';
import type { FinishedJobState, QueueJobState } from './job-states.ts';
import type { JobRestart, JournalStore } from './journal-store.ts';
import type { ClaimedQueueJob, ClaimWaiter, QueueClaimRequest, QueueExchange, WakeupListener } from './queue-claims.ts';

export type { ClaimedQueueJob, FinishedJobState, QueueClaimRequest, QueueExchange, QueueJobState };

/** Of an `expired` job, only the id is left. See {@link QueueRetention.keepIdsMs}. */
export type EndedJobState = FinishedJobState | 'expired';

/** A job whose claim has expired this often is a suspect: it may be crashing its workers. */
export const SUSPECT_CRASHES = 2;

/** The prefix of the rate limits that workers use. A full server must still count them, or it could not be drained. */
export const QUEUE_LIMIT_PREFIX = 'queue/';

/** The prefix of the ordered key that a debounced job has unless the application sets one. */
export const DEBOUNCE_KEY_PREFIX = 'quorate/debounce/';

/** A listing counts in many queues concurrently, up to this limit. A store may merge such counts into one request. */
export const MERGED_COUNT_MAX = 1000;

/** The greatest priority. The smallest is its negative. */
export const PRIORITY_MAX = 1000;

/** The greatest version of a job. */
export const VERSION_MAX = 1e15;

/** A job to be stored by {@link QueueStore.add}. */
export interface NewQueueJob {
  /** 24 hexadecimal digits, chosen by the sender. They are unique across all queues. */
  readonly id: string;
  /** True if `id` is derived from a name instead of being random, so that other senders may add the same job. */
  readonly isNamed?: boolean | undefined;
  /**
   * For a named job: it takes the place of a cancelled job with its id. If that job is still running, `add` stores
   * nothing and rejects with the reason `job-stopping`.
   */
  readonly replacesCancelled?: boolean | undefined;
  /**
   * For a named job: a text that identifies its content, and is kept for as long as its id. If the id is in use with
   * another fingerprint, `add` stores nothing and rejects with a `UsedIdsError`. A job without one is never compared.
   */
  readonly fingerprint?: string | undefined;
  /** A positive integer. Only a claim that lists this version gets the job. Any claim gets a job without a version. */
  readonly version?: number | undefined;
  /** The payload as JSON text. */
  readonly data: string;
  /** JSON text for the worker, such as the job's own timeout. The store does not interpret it. */
  readonly options: string | undefined;
  /** An integer from -1,000 to 1,000. Of the jobs that may start, those with the highest priority are claimed first. */
  readonly priority: number;
  /** How long the job is delayed, in milliseconds. */
  readonly delayMs: number;
  /** The job is also delayed until this time on the server's clock, in milliseconds since the Unix epoch. */
  readonly runAtMs: number | undefined;
  /** A job with a key can be claimed only while it has one of the key's slots. */
  readonly key: string | undefined;
  /**
   * The number of slots of the key. If its jobs disagree, the value of the next job in line applies.
   *
   * With 1, jobs get the slot in the order in which they were added, even if they are delayed, and keep it until they
   * finish. With more, the due jobs get slots by priority, and give them up for a `retry`. A job that gets a slot goes
   * behind the waiting jobs of its priority, so that keys alternate.
   */
  readonly keyConcurrentMax: number;
  /** The job is not added if one with this value exists and has never been claimed or cancelled. */
  readonly dedupeKey: string | undefined;
  /** Whether that existing job takes over the `data`, the `options` and the delay of this one. */
  readonly replaces: boolean;
  /**
   * With `replaces`: the existing job is not put off beyond this many milliseconds after it was added. After that, it
   * keeps its place if it is due.
   */
  readonly waitMaxMs?: number | undefined;
  /** Puts the job into the index, with at least one term. Set only for a workflow. */
  readonly terms?: JobIndexEntry['terms'] | undefined;
}

/**
 * For each job of an `add`, its id or that of the job that made it a duplicate. It is undefined for a named job that
 * existed before, and for every named job if the store cannot tell.
 */
export type AddedIds = readonly (string | undefined)[];

/** Identifies one claim of one job. It is the fence of every write that a worker makes. */
export interface QueueClaim {
  /** The id of the job. */
  readonly id: string;
  /** The `claimId` of the request that claimed it. */
  readonly claimId: string;
  /** The progress to store, as JSON text. If undefined, the stored progress stays. */
  readonly progress?: string | undefined;
  /** Replaces the job's `options`, in which workers also keep its log and its errors. At most 48 KiB. */
  readonly options?: string | undefined;
  /** True once {@link QueueStore.pin} has returned true for this claim. */
  readonly isPinned?: boolean | undefined;
}

/**
 * How a claim ends. If cancellation was requested, every kind except `complete` cancels the job.
 *
 * - `complete`: the job has succeeded. `result` is JSON text.
 * - `retry`: the attempt has failed, and the job runs again after `delayMs`.
 * - `fail`: the job becomes a dead letter.
 * - `release`: the attempt does not count. The job keeps its key's slot. Without a delay it goes back to the front.
 */
export type QueueOutcome = {
  /** Set only for a workflow. */
  readonly follows?: ListLengths | undefined;
} & (
  | {
      readonly kind: 'complete';
      readonly result: string | undefined;
      /** The job ends as `cancelled`, with its result. Set only for a workflow. */
      readonly isAbandoned?: boolean | undefined;
      /** With `isAbandoned`: its phase in the index is `failed`. */
      readonly hasFailed?: boolean | undefined;
      /** The worker keeps no finished jobs, so the store may delete this one instead of leaving that to `maintain`. */
      readonly isDiscarded?: boolean | undefined;
      /** Lets `endings` yield the result with this number. It is set only if no other job has had the same payload. */
      readonly payloadDigest?: number | undefined;
    }
  | { readonly kind: 'retry'; readonly error: string; readonly delayMs: number }
  | {
      readonly kind: 'fail';
      readonly error: string;
      /** The dead letter keeps the slot of an ordered key until it is deleted, or finishes after a redrive. */
      readonly keepsSlot?: boolean | undefined;
    }
  | {
      readonly kind: 'release';
      readonly delayMs: number;
      /** With a delay: the job gives up its slot if its key has several, as it would for a `retry`. */
      readonly yieldsSlot?: boolean | undefined;
      /** Replaces the job's version. */
      readonly version?: number | undefined;
      /** The job has never started, so it gets this dedupe key back, unless another job has it by now. */
      readonly dedupeKey?: string | undefined;
      /** The delay is ignored if the job's inbox has more records than this. Set only for a workflow. */
      readonly inboxSeen?: number | undefined;
      /**
       * A record of up to 2,048 characters, which is stored as by `append` at the position `follows.journal`, and no
       * later than the release. Set only for a workflow, and never with `restart`.
       */
      readonly record?: string | undefined;
      /** Applied atomically with the release. Set only for a workflow, and together with `follows`. */
      readonly restart?: JobRestart | undefined;
    }
);

/** The lists of a job as its worker knows them. A settlement is rejected unless it follows what is stored. */
export interface ListLengths {
  /** The journal must have at least this many records. It has fewer if a failover has lost some. */
  readonly journal: number;
  /** The inbox must have at most this many records. */
  readonly inbox?: number | undefined;
}

/** The end of one claim. It has no effect unless the job is still running under that claim. */
export type QueueSettlement = QueueClaim & QueueOutcome;

/** The result of {@link QueueStore.extend}. Both lists contain job ids. */
export interface QueueExtension {
  /** The jobs that are no longer running under their claim. */
  readonly lost: readonly string[];
  /** The jobs that were extended, but whose cancellation has been requested. */
  readonly cancelled: readonly string[];
}

/** Which finished jobs are kept. Times are in milliseconds. */
export interface QueueRetention {
  /** For completed and cancelled jobs. */
  readonly keepMs: number;
  /** For dead letters. */
  readonly keepDeadMs: number;
  /**
   * If set, a completed job with `isNamed` is not deleted, but expires: only its id is kept, until this time after its
   * completion. `add` skips such an id, and reads ignore it. If not set, existing ids are kept for `keepMs`.
   */
  readonly keepIdsMs?: number | undefined;
  /** Only this many of the latest completed jobs are kept. */
  readonly keepMax?: number | undefined;
  /** Only this many of the latest cancelled jobs are kept. Default: `keepMax`. */
  readonly keepCancelledMax?: number | undefined;
  /** Only this many of the latest dead letters are kept. */
  readonly keepDeadMax?: number | undefined;
}

/** A change to a job that is waiting or delayed. What is undefined stays as it is. */
export interface QueueJobChange {
  /** The new priority. */
  readonly priority?: number | undefined;
  /**
   * When the job is due, as for a new job. One that was due and still is keeps its place. One that is put off gives up
   * its slot if its key has several.
   */
  readonly due?: Pick<NewQueueJob, 'delayMs' | 'runAtMs'> | undefined;
}

/** Limits {@link QueueStore.cancel} to the jobs that have never been claimed. */
export interface UnclaimedCancellation {
  /** The result that they store, as JSON text. */
  readonly result: string;
}

/** The jobs that {@link QueueStore.cancel} may change. `queued` means those that are waiting or delayed. */
export type CancelledJobs = 'queued' | UnclaimedCancellation;

/** The terms of {@link QueueStore.pin}. Times are in milliseconds. */
export interface QueuePin {
  /** The claim expires after this time, unless it is extended. */
  readonly ttlMs: number;
  /** The longest time for which it can be extended. */
  readonly maxMs: number;
  /** Pins the claim even if the database's default isolation level does not need it. */
  readonly isForced: boolean;
}

/** A job as it is stored. Times are in milliseconds since the Unix epoch, on the server's clock. */
export interface StoredQueueJob extends ClaimedQueueJob {
  /** The current state. */
  readonly state: QueueJobState;
  /** Its priority. */
  readonly priority: number;
  /** When it was added. */
  readonly addedAtMs: number;
  /** When it is due, if it is delayed. */
  readonly runAtMs: number | undefined;
  /** When it was last claimed. */
  readonly startedAtMs: number | undefined;
  /** When it finished. */
  readonly finishedAtMs: number | undefined;
  /** The latest progress, as JSON text. */
  readonly progress: string | undefined;
  /** The result, as JSON text. */
  readonly result: string | undefined;
  /** The error of the last failed attempt. */
  readonly error: string | undefined;
  /** True if the payload or the result exceeds `valueMaxBytes`. Then `data` is `null`, and `result` is undefined. */
  readonly isAbridged?: boolean | undefined;
  /** Set for a dead letter that has kept the slot of its key. */
  readonly holdsKey?: true | undefined;
  /** Set for a running job whose cancellation has been requested. */
  readonly isCancelling?: true | undefined;
  /** Set if the job has terms. */
  readonly index?: JobIndexEntry | undefined;
}

/**
 * Selects and orders the jobs of a finished state. Times are whole milliseconds from 0 to 2^47, as in `finishedAtMs`.
 */
export interface FinishRange {
  /** The jobs have finished at this time or later. */
  readonly sinceMs?: number | undefined;
  /** They have finished before this time. */
  readonly untilMs?: number | undefined;
  /** Reverses the order. */
  readonly isEarliestFirst?: boolean | undefined;
  /** Only the dead letters with `holdsKey` are wanted. The store may omit others, even from a whole page. */
  readonly holdsKey?: true | undefined;
}

/** The result of {@link QueueStore.listKey} and {@link QueueStore.listDeadOfKey}. */
export interface KeyedJobs {
  /** The ids of the jobs. Some may have changed their state. */
  readonly ids: readonly string[];
  /** The cursor of the next page, if there may be one. */
  readonly next: string | undefined;
}

/** The id of a job that may have finished, or the fields of a completion with `payloadDigest` that has been applied. */
export type Ending =
  string | { readonly id: string; readonly payloadDigest: number; readonly result: string | undefined };

/** Yields when jobs may have changed, and names them if the store knows them. */
export type AnnouncementStream = AsyncIterable<void> | AsyncIterable<readonly Ending[] | undefined>;

/** See {@link QueueStore.counts}. */
export type StateLimits = Readonly<Partial<Record<QueueJobState, number>>>;

/** The number of jobs in each state, and whether the queue is paused. */
export type QueueCounts = Readonly<Record<QueueJobState, number>> & { readonly isPaused: boolean };

/**
 * The storage of job queues. Each call concerns one queue, so that its data can live in one partition. Each change of a
 * job is atomic. Only `add` must also be atomic as a whole.
 */
export interface QueueStore<Tx = never> extends JournalStore<Tx> {
  /** True if other programs can add jobs to the queue `quorate/intake/<name>`, which workers must then drain. */
  readonly hasIntake?: boolean;
  /** Returns the ids that begin with one of `prefixes`, in the order of their jobs. Required with `hasIntake`. */
  idsWithPrefix?(queue: string, prefixes: readonly string[]): Promise<readonly string[]>;
  /**
   * Makes later calls spread a queue over `count` shards, or reject with `mismatch` if it is stored with another
   * number. It sends no request. Only a store with several servers has it.
   */
  declareShards?(queue: string, count: number): void;
  /** True if concurrent calls that each add one job should be merged into one `add`, to save round trips. */
  readonly prefersBatches?: boolean;
  /**
   * Returns the same number for jobs that `add` sends to the same servers. Only those are merged, so that a failed
   * server affects no other job. It sends no request.
   */
  routeOf?(queue: string, job: NewQueueJob): number;
  /**
   * Stores all jobs in order, or none. A job whose id exists is skipped, so the call can be repeated. The ids and
   * dedupe keys of one call are distinct.
   *
   * @param tx A transaction of the application. It is passed only to stores that have `completeWithin`.
   */
  add(queue: string, jobs: readonly NewQueueJob[], tx?: Tx): Promise<AddedIds>;
  /** Ends claims and makes new ones in one request. A job occurs once at most. A paused queue yields no jobs. */
  exchange(queue: string, settlements: readonly QueueSettlement[], claim?: QueueClaimRequest): Promise<QueueExchange>;
  /** Makes claims expire `ttlMs` from now. A claim stays valid after its deadline, until `maintain` ends it. */
  extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension>;
  /**
   * Completes a job if `tx` commits. Returns false if the claim has ended. For backends with transactions.
   *
   * @param idleMaxMs Set if the commit follows immediately. The store should have the server end `tx` if it is idle for
   * longer, because a worker that stalls now keeps the job locked.
   */
  completeWithin?(
    tx: Tx,
    queue: string,
    claim: QueueClaim,
    result: string | undefined,
    idleMaxMs?: number,
  ): Promise<boolean>;
  /**
   * Prepares a claim for a transaction that has not begun yet. It is for stores in which a transaction cannot complete
   * a job that was extended after its snapshot. Returns true if `extend` must leave the job itself unchanged from now
   * on.
   */
  pin?(queue: string, claim: QueueClaim, pin: QueuePin): Promise<boolean>;
  /**
   * Does a bounded amount of the work that has become due. It promotes delayed jobs, assigns free key slots, deletes
   * old finished jobs, and ends expired claims like a `release`, except that they count as an attempt and a crash.
   * Returns true if old jobs remain to be deleted. Workers call it concurrently.
   */
  maintain(queue: string, retention: QueueRetention): Promise<boolean>;
  /**
   * Cancels unfinished jobs, and returns their number. A running job is only marked, and keeps its key's slot until its
   * claim ends.
   *
   * @param condition Never set together with an `UnclaimedCancellation`.
   */
  cancel(queue: string, ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): Promise<number>;
  /**
   * Makes dead letters wait again, with no attempts or crashes, and returns their number. In an ordered key they go
   * ahead of later jobs that do not have the slot yet.
   *
   * @param which Their ids, or the maximum number to take from the oldest.
   * @param condition Set only together with ids.
   */
  redrive(queue: string, which: readonly string[] | number, condition?: JobCondition): Promise<number>;
  /** Deletes up to `limit` of the oldest jobs in a state, and returns their number. Long lists may make it fewer. */
  purge(queue: string, state: EndedJobState, limit: number): Promise<number>;
  /** Changes those of the jobs that are waiting or delayed, and returns their number. */
  update(queue: string, ids: readonly string[], change: QueueJobChange): Promise<number>;
  /** Deletes those of the jobs that have finished or expired, or only those in `state`. Returns their number. */
  delete(queue: string, ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): Promise<number>;
  /** Stops or resumes claims for all workers. */
  setPaused(queue: string, isPaused: boolean): Promise<void>;
  /**
   * Reads the jobs that exist, in any order.
   *
   * @param valueMaxBytes A job with a larger payload or result may be returned without either, as `isAbridged`.
   */
  get(queue: string, ids: readonly string[], valueMaxBytes?: number): Promise<readonly StoredQueueJob[]>;
  /**
   * Reads one page of the jobs in a state. Finished jobs come latest first. A job that stays in the state appears on
   * at least one page. Large jobs make a page shorter.
   *
   * @param cursor The `next` of the previous page.
   * @param valueMaxBytes As for `get`.
   * @param range Passed only for a finished state. The jobs outside it must not add to the cost.
   */
  list(
    queue: string,
    state: QueueJobState,
    limit: number,
    cursor?: string,
    valueMaxBytes?: number,
    range?: FinishRange,
  ): Promise<{ readonly jobs: readonly StoredQueueJob[]; readonly next: string | undefined }>;
  /**
   * Reads one page of the unfinished jobs of a key, at a cost that does not depend on other keys. A job that stays in
   * its state appears on at least one page.
   */
  listKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs>;
  /** Like `listKey`, for the dead letters of a key. The job that was added last comes first. */
  listDeadOfKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs>;
  /**
   * Counts the jobs in each state, stopping at `limit`.
   *
   * @param enough Lower limits for some states. A store for which counting further costs nothing may ignore them.
   */
  counts(queue: string, limit: number, enough?: StateLimits): Promise<QueueCounts>;
  /** Returns for how many milliseconds the longest-waiting job has been due, or 0 if no job is waiting. */
  waitingMs(queue: string): Promise<number>;
  /** Lists the queues that contain jobs or are paused, in any order. */
  names(): Promise<readonly string[]>;
  /**
   * Yields when jobs may have become claimable, until `signal` aborts. These are hints, and workers also poll. A worker
   * keeps the stream open for as long as it runs, so the store may set resources aside for it.
   */
  wakeups(queue: string, signal: AbortSignal): AsyncIterable<void>;
  /** For a store in whose server a claim can wait. A worker that gets a waiter does not call `wakeups`. */
  claimWaiter?(queue: string, listener: WakeupListener): ClaimWaiter | undefined;
  /**
   * Yields once it is listening, and then when jobs may have finished, until `signal` aborts. These are hints. If the
   * store cannot listen, it never yields. If it names jobs, the hint concerns only those.
   */
  endings?(queue: string, signal: AbortSignal): AnnouncementStream;
}
