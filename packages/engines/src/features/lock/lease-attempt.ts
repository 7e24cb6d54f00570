import type { AcquireResult, LeaseStore } from '../../ports/backend.ts';
import { PendingRequest } from '../../runtime/async/pending-request.ts';
import { promiseOf } from '../../runtime/async/promise-of.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { LeaseRequest } from './lease-request.ts';
import { type PendingRelease, PendingReleases } from './pending-releases.ts';

/** One identity under which the lease is requested, and what is known about its traces in the backend. */
export class LeaseAttempt {
  readonly id: string;
  /** `sent`: a request was sent. `received`: one has reached the server, or may have. */
  footprint: 'none' | 'sent' | 'received' = 'none';
  /** Time spent on requests that got no timely response since the last refusal. */
  unansweredMs = 0;
  /** Ends the subscription to releases. Undefined while there is none. */
  subscription: AbortController | undefined;
  readonly #env: EngineEnv;
  readonly #leases: LeaseStore;
  readonly #limiter: ConcurrencyLimiter;
  readonly #pendingReleases: PendingReleases;
  readonly #request: LeaseRequest;
  #isAbandoned = false;

  constructor(context: Context<unknown>, request: LeaseRequest) {
    this.id = randomId(context.env);
    this.#env = context.env;
    this.#leases = context.backend.leases;
    this.#limiter = context.limiters.leases;
    this.#pendingReleases = context.state(PendingReleases);
    this.#request = request;
  }

  /** Ends the subscription. A request that is still in flight is undone when it settles. */
  abandon(): void {
    this.#isAbandoned = true;
    this.subscription?.abort();
  }

  /**
   * Sends an acquire request. Keeps running after the request has timed out.
   *
   * @param waits Whether to take a position in the backend's wait queue.
   */
  acquire(waits: boolean): Promise<AcquireResult> {
    const { name, ttlMs, mayOverlap, isNewWork = false, acquirer = this.#leases } = this.#request;
    if (this.footprint === 'none') this.footprint = 'sent';
    const request = { name, attempt: this.id, ttlMs, waits, mayOverlap, isNewWork, renews: true };
    // If nobody wants the result any more, the lease or queue position would block others until it expires.
    return promiseOf(() => acquirer.acquire(request)).then(
      (result) => {
        // Even a late response shows that the backend is slow rather than silent.
        this.#limiter.record(0, false);
        if (this.#isAbandoned && (waits || result.kind !== 'busy')) this.releaseInBackground();
        return result;
      },
      (error: unknown) => {
        if (this.#isAbandoned) this.releaseInBackground();
        throw error;
      },
    );
  }

  /** Sends the release, and calls one of the callbacks. `wasKnown` is false if the backend no longer knew of it. */
  release(timeoutMs: number, onReleased: (wasKnown: boolean) => void, onError: (error: unknown) => void): void {
    const { name } = this.#request;
    const options = { what: `releasing ${name}`, timeoutMs };
    const send = (): Promise<boolean> => this.#leases.release(name, this.id);
    const onFirstError = (error: unknown): void => {
      // The usual cause is an idle connection that was closed while the lock was held.
      if (!(error instanceof EngineError) || error.code !== 'unavailable') return onError(error);
      // The second result is meaningless, because the first request may have arrived.
      new PendingRequest(this.#env, options, send, () => onReleased(true), onError).start();
    };
    new PendingRequest(this.#env, options, send, onReleased, onFirstError).start();
  }

  releaseInBackground(): void {
    void this.#pendingReleases.release(this.#pendingRelease());
  }

  /** Sends the release when the backend has responded to another request. */
  releaseLater(): void {
    this.#pendingReleases.add(this.#pendingRelease());
  }

  /** Some backends keep a lease for twice its TTL. */
  #pendingRelease(): PendingRelease {
    const { name, ttlMs } = this.#request;
    return { name, attempt: this.id, until: this.#env.clock.monotonic() + 2 * ttlMs };
  }
}
