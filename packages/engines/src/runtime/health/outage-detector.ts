import type { EngineEnv } from '../async/time.ts';
import { keyOf, type Request } from './request.ts';
import { GAP_MS, SILENCE_STEP_MS } from './stall-detector.ts';

/** Failures or silence count as an outage after this time. */
export const OUTAGE_MS = 10_000;
/** A request that failed this recently is still being retried. */
const RETRYING_MS = 1000;
/** Fewer failures may be separate glitches, with a healthy server in between. */
const FAILURES_MIN = 4;
const FAILING_MAX = 1000;

/** Whether a response shows that the server stored something new. A full server still accepts renewals. */
function isWrite({ port, method }: Request, response: unknown): boolean {
  if (port === 'meters') return Object(response).waitMs === 0;
  if (port === 'logs') return response === true;
  if (method === 'acquireEach') return (response as readonly object[]).some((result) => 'token' in result);
  if (method === 'replaceEach') return (response as readonly unknown[]).some((revision) => revision !== undefined);
  const { token, stored } = Object(response) as { readonly token?: unknown; readonly stored?: unknown };
  return (method === 'acquire' && token !== undefined) || stored === true;
}

/**
 * Detects that a whole backend has been failing or silent for {@link OUTAGE_MS}.
 *
 * A read-only or full server answers many requests, so one response does not end an outage. It ends when a write
 * succeeds, or a request that had failed, and no other request is still failing.
 */
export class OutageDetector {
  /** When each request failed last, by its key. */
  readonly #failing = new Map<string, number>();
  #failures: { readonly since: number; readonly last: number; readonly count: number } | undefined;
  /** Measured from the first request after the last response or error. */
  #silentMs: number | undefined;
  #sentAt = 0;
  /** The last failure of anything but a rate limit. */
  #storeFailedAt = Number.NEGATIVE_INFINITY;
  /** The last successful write while other requests were failing. */
  #wroteAt = Number.NEGATIVE_INFINITY;
  /** A request that had failed has succeeded, and nothing has failed since. */
  #isRecovering = false;

  /** Returns true if the backend has been silent long enough. */
  sent(now: number): boolean {
    this.#silentMs = this.#silentMs === undefined ? 0 : this.#silentMs + Math.min(now - this.#sentAt, SILENCE_STEP_MS);
    this.#sentAt = now;
    return this.#silentMs >= OUTAGE_MS;
  }

  /** Returns true if the backend is healthy now. */
  succeeded(request: Request, response: unknown, clock: EngineEnv['clock']): boolean {
    this.#silentMs = undefined;
    if (this.#failing.size > 0 && !this.#hasRecovered(request, response, clock.monotonic())) return false;
    this.#failures = undefined;
    return true;
  }

  /** The server responded with an error that is no outage. */
  refused(): void {
    this.#silentMs = undefined;
  }

  /** Returns true if requests have been failing long enough. */
  failed(request: Request, now: number): boolean {
    const [key, silentMs, before] = [keyOf(request), this.#silentMs ?? 0, this.#failures];
    this.#silentMs = undefined;
    this.#isRecovering = false;
    if (request.port !== 'meters') this.#storeFailedAt = now;
    if (this.#failing.size < FAILING_MAX || this.#failing.has(key)) this.#failing.set(key, now);
    const { since, count } =
      before !== undefined && now - before.last <= GAP_MS ? before : { since: now - silentMs, count: 0 };
    this.#failures = { since, last: now, count: count + 1 };
    return now - since >= OUTAGE_MS && count + 1 >= FAILURES_MIN;
  }

  hasWrittenRecently(now: number): boolean {
    return now - this.#wroteAt < OUTAGE_MS;
  }

  #hasRecovered(request: Request, response: unknown, now: number): boolean {
    // On a sharded server, rate limits are spread over other shards than the one that is failing.
    if (request.port === 'meters' && now - this.#storeFailedAt <= GAP_MS) return false;
    const hasWritten = isWrite(request, response);
    if (hasWritten) this.#wroteAt = now;
    if (this.#failing.delete(keyOf(request))) this.#isRecovering = true;
    if (!this.#isRecovering && !hasWritten) return false;
    // A server with a full disk can still update rows in place.
    for (const failedAt of this.#failing.values()) if (failedAt > now - RETRYING_MS) return false;
    this.#failing.clear();
    return true;
  }
}
