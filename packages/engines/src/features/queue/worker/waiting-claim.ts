/**
 * The claim that an idle worker leaves in the server, so that a new job arrives without a further round trip. The claim
 * reserves the worker's free slots until it ends. Settlements and maintenance continue meanwhile.
 */
import { waitAtMost } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { AwaitedClaim, ClaimWaiter, WakeupListener } from '../../../ports/queue-claims.ts';
import type { QueueClaimRequest } from '../../../ports/queue-store.ts';
import { QUIET_MS } from '../../../runtime/async/wait-loop.ts';
import { followWakeups } from '../../../runtime/async/wakeups.ts';
import type { WorkerConfig } from './attempt.ts';

/**
 * How long a waiting claim stays in the server without a renewal. A paused or unreachable worker can receive jobs for
 * this long, and those jobs then wait until their claim expires.
 */
const SILENT_MAX_MS = 1000;
/** Replaces `SILENT_MAX_MS` once the worker has had no job for `QUIET_MS`, so that it sends fewer renewals. */
const QUIET_SILENT_MAX_MS = 5000;
/**
 * A coordinator with more workers than this uses no waiting claims, because each waiting claim needs a connection and
 * regular requests.
 */
const WORKERS_MAX = 4;
/**
 * After cancelling its waiting claim, a worker waits up to this long for the response, which may still contain jobs.
 */
const CANCEL_MAX_MS = 1000;

/** Counts the workers of one coordinator that could use waiting claims. */
class WaitingWorkers {
  count = 0;
}

export interface ReceivedClaim extends AwaitedClaim {
  readonly request: QueueClaimRequest;
  /** The earliest time at which the claim's TTL can have begun. The claim is valid for at least `ttlMs` after it. */
  readonly claimedAt: Instant;
}

interface Pending {
  readonly request: QueueClaimRequest;
  readonly controller: AbortController;
  readonly ended: Promise<void>;
}

export class WaitingClaim<Tx> {
  readonly #config: WorkerConfig<Tx>;
  readonly #waiter: ClaimWaiter | undefined;
  readonly #onEnd: (received: ReceivedClaim | undefined) => void;
  #pending: Pending | undefined;
  #unconfirmed: QueueClaimRequest | undefined;
  readonly #startedAt: Instant;
  #hasStarted = false;

  /**
   * If this worker cannot use waiting claims, the constructor subscribes `listener` to the store's wake-ups instead.
   *
   * @param onEnd Called when a claim has ended, with undefined if its outcome is unknown.
   */
  constructor(
    config: WorkerConfig<Tx>,
    listener: WakeupListener,
    onEnd: (received: ReceivedClaim | undefined) => void,
  ) {
    const { context, name, store, settings } = config;
    this.#config = config;
    this.#onEnd = onEnd;
    this.#startedAt = context.env.clock.monotonic();
    // Workers of companions use no waiting claims. Nor do workers with `queueConcurrentMax`, because that limit may
    // forbid claiming a job when it is added.
    const couldWait = settings.isInternal !== true && settings.queueConcurrentMax === undefined;
    this.#waiter = couldWait ? store.claimWaiter?.(name, listener) : undefined;
    if (this.#waiter === undefined) {
      void followWakeups(context.env, { ...listener, open: () => store.wakeups(name, listener.signal) });
      return;
    }
    const workers = context.state(WaitingWorkers);
    workers.count++;
    listener.signal.addEventListener('abort', () => workers.count--, { once: true });
  }

  /** The number of jobs that the claim in the server may receive, or 0 if there is none. */
  get limit(): number {
    return this.#pending?.request.limit ?? 0;
  }

  /**
   * Whether the worker can rely on waiting claims to receive new jobs. True if the latest call of `start` has
   * succeeded, and either its claim is still waiting or a new claim can be started.
   */
  get hasStarted(): boolean {
    return this.#hasStarted && (this.#pending !== undefined || this.isAvailable);
  }

  /** Whether `start` can succeed. */
  get isAvailable(): boolean {
    if (this.#waiter === undefined || (this.#pending ?? this.#unconfirmed) !== undefined) return false;
    return this.#config.context.state(WaitingWorkers).count <= WORKERS_MAX;
  }

  /**
   * Leaves a waiting claim in the server. Returns false if the store cannot accept one now.
   *
   * @param workedAt When the worker last had a job.
   */
  start(ordinary: QueueClaimRequest, workedAt: number = this.#startedAt): boolean {
    const { clock } = this.#config.context.env;
    // A worker whose process is paused can still receive a job through its waiting claim. That job's claim then
    // expires, which counts as a crash. A suspect already has two crashes, and further ones could dead-letter it. So
    // waiting claims refuse suspects.
    const request = { ...ordinary, acceptsSuspect: false };
    const controller = new AbortController();
    const silentMaxMs = (): number => (clock.monotonic() - workedAt < QUIET_MS ? SILENT_MAX_MS : QUIET_SILENT_MAX_MS);
    const response = this.#waiter!.claim(request, { silentMaxMs, signal: controller.signal });
    this.#hasStarted = response !== undefined;
    if (response === undefined) return false;
    const ended = response.then(
      (claim) => this.#end(request, { ...claim, request, claimedAt: Instant.add(clock.monotonic(), -claim.ageMs) }),
      () => this.#end(request, undefined),
    );
    this.#pending = { request, controller, ended };
    return true;
  }

  /** Asks the store to end the waiting claim. The claim may still receive jobs before it ends. */
  cancel(): void {
    if (this.#pending === undefined || this.#pending.controller.signal.aborted) return;
    const { request, controller, ended } = this.#pending;
    controller.abort();
    void waitAtMost(this.#config.context.env, CANCEL_MAX_MS, ended).then(() => this.#end(request, undefined));
  }

  /**
   * Returns the request of a waiting claim whose response was lost, and forgets it. The next exchange must repeat that
   * request, to recover any jobs that it has claimed.
   */
  takeUnconfirmed(): QueueClaimRequest | undefined {
    const request = this.#unconfirmed;
    this.#unconfirmed = undefined;
    return request && { ...request, isRepeat: true };
  }

  #end(request: QueueClaimRequest, received: ReceivedClaim | undefined): void {
    if (this.#pending?.request !== request) return;
    this.#pending = undefined;
    if (received === undefined) this.#unconfirmed = request;
    this.#onEnd(received);
  }
}
