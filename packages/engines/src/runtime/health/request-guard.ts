import { REFUSED } from '@quorate/patterns/resilience';
import type { PoolLimits } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../async/time.ts';
import { EngineError } from '../errors/engine-error.ts';
import { Availability, PROBE_INTERVAL_MS } from './availability.ts';
import { GuardedRequest, type GuardOptions, type GuardScope } from './guarded-request.ts';

/** Callers wait this long for a probe. A later response still closes the circuit. */
const PROBE_TIMEOUT_MS = 250;

/** Sends requests to one port on behalf of callers that have a fallback, and so should not wait through an outage. */
export class RequestGuard implements GuardScope {
  readonly env: EngineEnv;
  readonly availability: Availability = new Availability();
  readonly pool: PoolLimits | undefined;

  constructor(env: EngineEnv, pool: PoolLimits | undefined) {
    this.env = env;
    this.pool = pool;
  }

  /**
   * Sends `request` with a timeout. After three timeouts without a response, it rejects immediately, except for one
   * probe per second, until the backend responds again.
   *
   * An error with the reason `overloaded` is no sign of an outage: see `isOverload`. Time in which this process was
   * paused does not count towards the timeout.
   */
  send<T>(options: GuardOptions, request: () => Promise<T>): Promise<T> {
    const { availability } = this;
    const ticket = availability.admit(this.env.clock.monotonic());
    if (ticket === REFUSED) return this.#refuse(options, request);
    if (!availability.isOpen) return new GuardedRequest<T>(this, options, ticket).send(request);
    const probe = { ...options, timeoutMs: Math.min(options.timeoutMs, PROBE_TIMEOUT_MS), overloadedMaxMs: undefined };
    const response = new GuardedRequest<T>(this, probe, ticket).send(request);
    const done = (): void => {
      availability.probe = undefined;
    };
    availability.probe = response.then(done, done);
    return response;
  }

  /** Applies another timeout to a request that is in flight, for a caller that cannot wait as long. */
  follow<T>(options: GuardOptions, response: Promise<T>): Promise<T> {
    return new GuardedRequest<T>(this, options, REFUSED).follow(response);
  }

  async #refuse<T>(options: GuardOptions, request: () => Promise<T>): Promise<T> {
    const { availability } = this;
    // Without a timer, a caller that retries in a loop would keep the event loop from reading any response.
    await (availability.probe ?? sleep(this.env, 1));
    const cause = availability.failure;
    if (cause === undefined || !availability.isOpen) return this.send(options, request);
    const message = `${options.what}: not sent, because earlier requests have failed: ${cause.message}`;
    const { code, reason } = cause;
    throw new EngineError(code, message, { reason, outcome: 'not-applied', retryAfterMs: PROBE_INTERVAL_MS, cause });
  }
}
