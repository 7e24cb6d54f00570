/** Claims of jobs, including those that wait in the server. See docs/internals/queues.md#waiting-claims. */
import type { ClaimedLists } from './journal-store.ts';

/** Asks `QueueStore.exchange` for jobs. */
export interface QueueClaimRequest {
  /** 24 random hexadecimal digits. */
  readonly claimId: string;
  /** True if the request may have been applied before. Any jobs that it still holds are then renewed and returned. */
  readonly isRepeat: boolean;
  /** The maximum number of jobs, at least 1. A store may return fewer, but not none if one can be claimed. */
  readonly limit: number;
  /** The time until each claim expires unless it is extended, in milliseconds. */
  readonly ttlMs: number;
  /** Whether the first job may be a suspect, one with two crashes or more. No other job may ever be one. */
  readonly acceptsSuspect: boolean;
  /** No job is claimed while this many of the queue are running. */
  readonly runningMax?: number | undefined;
  /**
   * The distinct versions that the worker can run. The jobs of other versions must not slow the claim down. A worker
   * that writes to journals or outputs always sets it.
   */
  readonly versions?: readonly number[] | undefined;
  /** Asks for the `lists` of the jobs, which a store need not return. See `keyQueue` of a `JournalRead`. */
  readonly keyQueue?: string | undefined;
}

/** A job as a worker receives it. */
export interface ClaimedQueueJob {
  /** The id with which it was added. */
  readonly id: string;
  /** The payload as JSON text. */
  readonly data: string;
  /** JSON text for the worker. */
  readonly options: string | undefined;
  /** Its key, if it has one. */
  readonly key: string | undefined;
  /** The number of claims that were not released, including this one. */
  readonly attempt: number;
  /** How many of them expired. */
  readonly crashes: number;
  /** For how long it had been due when it was claimed, if the store can tell. Only statistics use it. */
  readonly waitedMs?: number | undefined;
  /** Set only by a claim with a `keyQueue`. */
  readonly lists?: ClaimedLists | undefined;
}

/** The result of `QueueStore.exchange`. */
export interface QueueExchange {
  /** The claimed jobs, in the order in which they should start. */
  readonly jobs: readonly ClaimedQueueJob[];
  /** The ids of the jobs whose settlement had no effect. */
  readonly rejected: readonly string[];
  /** Milliseconds until `maintain` can make more jobs claimable. Undefined if nothing is scheduled. */
  readonly dueInMs: number | undefined;
  /** True if the job of every settlement was deleted, as `isDiscarded` allows. */
  readonly hasKeptNone?: boolean | undefined;
  /** True if another claim would find no job before a wake-up or `dueInMs`, not even one that was just settled. */
  readonly isDrained?: boolean | undefined;
}

/** How a {@link ClaimWaiter} reports to its worker. */
export interface WakeupListener {
  /** Called when the worker should send an ordinary claim, as for the `wakeups` of a store. */
  readonly onWakeup: () => void;
  /** The pause before a subscription that has ended is opened again. */
  readonly retryMs: number;
  /** Aborts when the worker has stopped. The waiter then closes whatever it has opened. */
  readonly signal: AbortSignal;
}

/** The terms of one waiting claim. */
export interface ClaimWait {
  /** Returns for how many milliseconds the claim may stay in the server without a sign of life from this process. */
  silentMaxMs(): number;
  /** Ends the wait early. The claim may have received jobs by then, and still returns them. */
  readonly signal: AbortSignal;
}

/** The result of a waiting claim. Without jobs and without `isDrained`, the worker sends an ordinary claim. */
export interface AwaitedClaim extends Omit<QueueExchange, 'rejected' | 'hasKeptNone'> {
  /** At most this many milliseconds of the claim's `ttlMs` have passed. */
  readonly ageMs: number;
}

/** Lets the claims of one worker wait in the server, one at a time. It replaces the `wakeups` of its store. */
export interface ClaimWaiter {
  /**
   * Claims jobs as soon as there are any, or gives up after some time. The worker calls it only if its latest claim has
   * found no job, and no wake-up has arrived since. The request has no `runningMax` and accepts no suspect.
   *
   * Returns undefined if no claim can wait at present. If it rejects, the claim may hold jobs, so the worker repeats it
   * with `exchange`.
   */
  claim(request: QueueClaimRequest, wait: ClaimWait): Promise<AwaitedClaim> | undefined;
}
