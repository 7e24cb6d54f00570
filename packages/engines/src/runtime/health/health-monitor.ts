/**
 * Watches every request of a coordinator. Features retry transient errors silently, so this is the one place that
 * warns when the errors persist. It sets no timers for that: it notices an outage through the requests that are being
 * retried. Features with a fallback send their requests through `guard`, to fail fast during an outage.
 */
import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';
import { isOutage } from '../errors/classify.ts';
import type { Send } from '../intercept.ts';
import type { StalledRequests } from '../limiter/stalled-requests.ts';
import type { Warnings } from '../warnings.ts';
import { OUTAGE_MS, OutageDetector } from './outage-detector.ts';
import type { PortName, Request } from './request.ts';
import { RequestGuard } from './request-guard.ts';
import { STALL_MS, StallDetector } from './stall-detector.ts';
import { TransientRefusals } from './transient-refusals.ts';

export class HealthMonitor {
  readonly #env: EngineEnv;
  readonly #backend: Pick<Backend<unknown>, 'name' | 'meters'>;
  readonly #warnings: Warnings;
  readonly #outages = new OutageDetector();
  readonly #stalls = new StallDetector();
  readonly #refusals = new TransientRefusals();
  readonly #guards = new Map<PortName, RequestGuard>();
  /** Whether the current outage has been reported. */
  #hasWarned = false;

  constructor(env: EngineEnv, backend: Pick<Backend<unknown>, 'name' | 'meters'>, warnings: Warnings) {
    this.#env = env;
    this.#backend = backend;
    this.#warnings = warnings;
  }

  /** Returns the circuit breaker of a port. Each port has its own, because one table or shard can fail alone. */
  guard(port: PortName): RequestGuard {
    let guard = this.#guards.get(port);
    if (guard === undefined) {
      guard = new RequestGuard(this.#env, this.#backend.meters?.pool);
      this.#guards.set(port, guard);
    }
    return guard;
  }

  /**
   * Wraps one method of a port, so that its requests are observed. Their errors may be reclassified as transient.
   *
   * @param stalled Bounds the requests on a pool.
   */
  observing(port: PortName, method: string, send: Send, stalled?: StalledRequests): Send {
    const { clock } = this.#env;
    const { availability } = this.guard(port);
    // A relay reports its own stalls, and the clock has no table that could be locked.
    const stalls = port === 'outboxes' || port === 'clock' ? undefined : this.#stalls;
    return (...args) => {
      const counted = stalled?.enter(method, args[0]);
      let response: Promise<unknown> | undefined;
      try {
        response = counted?.unblocked === undefined ? send(...args) : counted.unblocked.then(() => send(...args));
      } finally {
        if (counted !== undefined && typeof response?.then !== 'function') stalled!.leave(counted);
      }
      // A custom backend may have further methods that return no promise.
      if (typeof response?.then !== 'function') return response;
      const request: Request = { port, method, subject: args[0] };
      const sentAt = clock.monotonic();
      if (this.#outages.sent(sentAt))
        this.#warnOfOutage('the server is not responding, or the client has no free connection');
      if (stalls?.sent(method, sentAt)) this.#warnOfStall(request);
      return response.then(
        (value) => {
          if (counted !== undefined) stalled!.leave(counted);
          stalls?.responded(method);
          availability.responded(sentAt, clock.monotonic());
          this.#refusals.succeeded(request);
          if (this.#outages.succeeded(request, value, clock)) this.#hasWarned = false;
          return value;
        },
        (original: unknown) => {
          if (counted !== undefined) stalled!.leave(counted);
          const now = clock.monotonic();
          const error = this.#refusals.classify(request, original, now);
          if (isOutage(error)) {
            stalls?.failed(method, error.message);
            if (this.#outages.failed(request, now)) this.#warnOfOutage(error.message);
          } else {
            stalls?.responded(method);
            availability.responded(sentAt, now);
            this.#outages.refused();
          }
          throw error;
        },
      );
    };
  }

  /** Like `observing`, but observes only whether the server accepts the credentials. */
  observingLogin(send: Send): Send {
    return (...args) =>
      send(...args).then(
        (value) => {
          this.#refusals.loggedIn();
          return value;
        },
        (error: unknown) => Promise.reject(this.#refusals.classifyLogin(error)),
      );
  }

  #warnOfStall({ port, method }: Request): void {
    if (!this.#stalls.markReported(this.#env.clock.monotonic()) || this.#hasWarned) return;
    const what = `some ${port} of ${this.#backend.name} have been unavailable for ${STALL_MS / 1000} seconds`;
    const why =
      this.#stalls.lastError(method) ??
      'no response, possibly because a table or row is locked or a standby is unreachable';
    this.#warnings.emit('QUORATE_UNAVAILABLE', `${what}: ${why}`);
  }

  /** An outage is worse than a stall, so it is reported after one too, unless other writes still succeed. */
  #warnOfOutage(why: string): void {
    const now = this.#env.clock.monotonic();
    const isSameStall = !this.#stalls.markReported(now) && this.#outages.hasWrittenRecently(now);
    if (isSameStall || this.#hasWarned) return;
    this.#hasWarned = true;
    const what = `${this.#backend.name} has been unavailable for ${OUTAGE_MS / 1000} seconds; jobs, elections and relays are waiting for it`;
    this.#warnings.emit('QUORATE_UNAVAILABLE', `${what}: ${why}`);
  }
}
