/**
 * Bounds the requests in flight. A database client queues whatever it is given, and sends it even if the caller has
 * timed out. A burst of a thousand calls would delay lease renewals and look like an outage. So the excess waits here,
 * where it can still be cancelled.
 *
 * The queue is the catalogue's `Gate`, and the limit is a number or any of its `ConcurrencyLimit` algorithms. A waiter
 * resumes from its own promise, and therefore in its own async context.
 */
import { type ConcurrencyLimit, Gate } from '@quorate/patterns/resilience';
import { type RequestLimiter, type RunOptions, type SentRequest, sendRequest } from '../async/pending-request.ts';
import type { EngineEnv } from '../async/time.ts';
import { isOutage } from '../errors/classify.ts';
import { EngineError } from '../errors/engine-error.ts';
import { Permit, type PermitOptions } from './permit.ts';

/** An `unavailable` error that took this long counts as a timeout, because a client may have timeouts of its own. */
const SLOW_FAILURE_MS = 1000;

export interface LimiterOptions {
  readonly limit: number | ConcurrencyLimit;
  /** The number of queues, which are served round-robin. Default 1. */
  readonly lanes?: number;
  /** Given the oldest waiter, returns true to admit the newest one instead. */
  readonly prefersNewest?: (oldest: Permit) => boolean;
  /**
   * After this many consecutive rounds of timeouts, `run` rejects queued requests without sending them. Otherwise each
   * would wait for its own timeout in turn. By default, every request is sent.
   */
  readonly shedAfter?: number;
  /** A shared limiter that `run` also passes through. This one then bounds how much of its queue one user occupies. */
  readonly parent?: ConcurrencyLimiter | undefined;
}

export class ConcurrencyLimiter implements RequestLimiter {
  readonly #options: LimiterOptions;
  readonly #source: { readonly env: EngineEnv; readonly gate: Gate; respondedAt: number };
  #responses = 0;
  /** Timeouts since the last response. A round counts only if it was sent after the previous round had failed. */
  #timeouts: { readonly rounds: number; readonly at: number; readonly error: EngineError } | undefined;

  constructor(env: EngineEnv, options: LimiterOptions) {
    const { limit, lanes = 1, prefersNewest } = options;
    const gate = new Gate(typeof limit === 'number' ? limit : limit.limit, Number.POSITIVE_INFINITY, {
      lanes,
      prefersNewest: prefersNewest && ((oldest) => prefersNewest(oldest as Permit)),
    });
    this.#options = options;
    this.#source = { env, gate, respondedAt: Number.NEGATIVE_INFINITY };
  }

  /** Whether a new request would have to wait. */
  get isFull(): boolean {
    const { gate } = this.#source;
    return gate.running >= gate.limit;
  }

  get parent(): ConcurrencyLimiter | undefined {
    return this.#options.parent;
  }

  /** The number of slots in use. */
  get inFlight(): number {
    return this.#source.gate.running;
  }

  /** Changes a fixed limit. Raising it admits waiters immediately. */
  setLimit(limit: number): void {
    this.#source.gate.limit = limit;
  }

  /** Requests a slot for a caller that manages its request itself, and reports the result with `record`. */
  enter(options: PermitOptions = {}): Permit {
    return new Permit(this.#source, options);
  }

  /** Feeds the result of a request to the limit. `dropped` means that it timed out. */
  record(rttMs: number, dropped: boolean): void {
    const { env, gate } = this.#source;
    if (!dropped && gate.waiting > 0) this.#source.respondedAt = env.clock.monotonic();
    const { limit } = this.#options;
    if (typeof limit === 'number') return;
    limit.update({ rttMs, inFlight: gate.running + gate.waiting, dropped });
    gate.limit = limit.limit;
  }

  /**
   * Sends `request` when a slot is free. If it is never sent, rejects with a signal's reason, or with `timed-out` and
   * the outcome `not-applied`.
   */
  run<T>(request: () => Promise<T>, options?: RunOptions): Promise<T> {
    return sendRequest(this.#source.env, { ...options, limiter: this }, request);
  }

  admit(permit: Permit, options: RunOptions): SentRequest {
    if (permit.decided !== undefined) this.#checkAdmitted(permit, options);
    const at = this.#source.env.clock.monotonic();
    return { at, responses: this.#responses, timeoutRounds: this.#timeouts?.rounds ?? 0 };
  }

  succeeded(sent: SentRequest): void {
    this.#responded(this.#source.env.clock.monotonic() - sent.at);
  }

  failed(sent: SentRequest, error: unknown): void {
    if (!isOutage(error)) return this.succeeded(sent);
    const at = this.#source.env.clock.monotonic();
    if (error.code !== 'timed-out' && at - sent.at < SLOW_FAILURE_MS) return;
    // If others were answered meanwhile, only this request or its connection is at fault.
    if (this.#responses === sent.responses)
      this.#timeouts = { rounds: Math.max(this.#timeouts?.rounds ?? 0, sent.timeoutRounds + 1), at, error };
    this.record(at - sent.at, true);
  }

  #responded(rttMs: number): void {
    this.#responses += 1;
    this.#timeouts = undefined;
    this.record(rttMs, false);
  }

  #checkAdmitted(permit: Permit, { what = 'request', signals = [], shedAfterMs = 0 }: RunOptions): void {
    const { shedAfter = Number.POSITIVE_INFINITY } = this.#options;
    const timeouts = this.#timeouts;
    const isShed =
      timeouts !== undefined &&
      timeouts.rounds >= shedAfter &&
      permit.queuedAt <= timeouts.at &&
      permit.silentMs >= shedAfterMs;
    if (permit.isGranted && !isShed) return;
    for (const signal of signals) signal?.throwIfAborted();
    const why = isShed ? `an earlier one failed: ${timeouts.error.message}` : 'earlier requests are still waiting';
    throw new EngineError('timed-out', `${what}: not sent, because ${why}`, {
      reason: 'no-response',
      outcome: 'not-applied',
      cause: timeouts?.error,
    });
  }
}
