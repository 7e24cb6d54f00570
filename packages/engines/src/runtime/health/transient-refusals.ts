import { LruMap } from '@quorate/patterns/resilience';
import { EngineError } from '../errors/engine-error.ts';
import { keyOf, type Request } from './request.ts';

const WINDOW_MS = 60_000;
const REQUESTS_MAX = 10_000;

/**
 * Reclassifies ambiguous refusals as `unavailable`. No list covers every error that servers and proxies return during
 * a restart or a failover, and a `refused` error stops leaders and relays permanently. So if a method has worked
 * before, an unspecific refusal counts as transient until it has lasted a minute.
 */
export class TransientRefusals {
  readonly #workingMethods = new Set<string>();
  /** By request key: the period in which it has been refused without interruption. */
  readonly #refused = new LruMap<{ readonly since: number; readonly last: number }>(REQUESTS_MAX);
  #hasLoggedIn = false;

  loggedIn(): void {
    this.#hasLoggedIn = true;
  }

  succeeded(request: Request): void {
    this.#hasLoggedIn = true;
    this.#workingMethods.add(request.method);
    if (this.#refused.size > 0) this.#refused.delete(keyOf(request));
  }

  /** Credentials that have worked before are probably being rotated. */
  classifyLogin(error: unknown): unknown {
    const isRejected = error instanceof EngineError && error.code === 'refused' && error.reason === 'login-rejected';
    if (!this.#hasLoggedIn || !isRejected) return error;
    const { message, reason, outcome, cause } = error;
    return new EngineError('unavailable', message, { reason, outcome, cause });
  }

  /** Returns the error to give to the caller. */
  classify(request: Request, original: unknown, now: number): unknown {
    const [error, key] = [this.classifyLogin(original), keyOf(request)];
    // A request made under a lease may be the first of its kind.
    const hasWorked = [request.method, 'acquire', 'acquireEach'].some((method) => this.#workingMethods.has(method));
    if (Object(error).code === 'unavailable') this.#refused.delete(key);
    if (!(hasWorked && error instanceof EngineError && error.code === 'refused')) return error;
    const { message, reason, cause } = error;
    if (reason !== 'possibly-transient' && reason !== 'permission-pending') return error;
    const before = this.#refused.get(key);
    const since = before !== undefined && now - before.last < WINDOW_MS ? before.since : now;
    this.#refused.set(key, { since, last: now });
    return now - since < WINDOW_MS ? new EngineError('unavailable', message, { reason, cause }) : error;
  }
}
