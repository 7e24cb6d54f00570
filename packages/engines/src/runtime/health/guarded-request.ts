/**
 * A request with a timeout that tells an outage from local overload. A plain timeout cannot: it also fires when this
 * process was paused, when its connection pool is full, and when the request is at the end of a long burst.
 */
import { Instant } from '@quorate/patterns/base';
import type { CircuitTicket } from '@quorate/patterns/resilience';
import type { PoolLimits } from '../../ports/backend.ts';
import { promiseOf } from '../async/promise-of.ts';
import type { EngineEnv } from '../async/time.ts';
import { isOutage } from '../errors/classify.ts';
import { EngineError } from '../errors/engine-error.ts';
import type { Availability } from './availability.ts';

/** The timeout runs in consecutive steps, so that the event loop polls for the response after any pause. */
const STEPS = 4;
/** A step that ends later than this, and than its own length, was spent in a blocked event loop and is repeated. */
const LATE_MS = 20;
const REPEATS_MAX = 16;
/** Behind other requests, a shorter silence proves nothing: the client may still be opening its connections. */
const SILENCE_MIN_MS = 1000;
/** More concurrent requests than this count as a backlog. */
const BACKLOG_FROM = 10;
/** A faster failure needs no circuit breaker, which would only delay the recovery. */
const SLOW_FAILURE_MS = 250;

/** Holds requests back while a connection pool is busy. */
export interface RequestQueue {
  /** When the pool last completed a statement. One request may consist of several. */
  readonly respondedAt: number;
  /**
   * Calls `send` now, or later if it returns a ticket. Disposing of the ticket leaves the queue. `send` calls `onEnded`
   * when its request has settled, and never synchronously.
   */
  submit(send: (onEnded: () => void) => void, timeoutMs: number): Disposable | undefined;
}

export interface GuardOptions {
  /** Describes the request in an error message. */
  readonly what: string;
  readonly timeoutMs: number;
  /** A request that is delayed by overload keeps waiting up to this time in total. Default `timeoutMs`. */
  readonly overloadedMaxMs?: number | undefined;
  readonly queue?: RequestQueue | undefined;
}

/** What the guarded requests to one port share. */
export interface GuardScope {
  readonly env: EngineEnv;
  readonly availability: Availability;
  readonly pool: PoolLimits | undefined;
}

export class GuardedRequest<T> {
  readonly result: Promise<T>;
  readonly #scope: GuardScope;
  readonly #options: GuardOptions;
  readonly #ticket: CircuitTicket;
  readonly #startedAt: Instant;
  #resolve!: (value: T) => void;
  #reject!: (error: unknown) => void;
  #isOver = false;
  #sentAt: number | undefined;
  /** Whether it had to wait for a slot or a connection. */
  #wasQueued = false;
  #queued: Disposable | undefined;
  #timer: Disposable | undefined;
  /** The last step at whose end it was waiting for a connection. */
  #poolFullAt = Number.NEGATIVE_INFINITY;
  #steps = 0;
  #repeats = 0;

  constructor(scope: GuardScope, options: GuardOptions, ticket: CircuitTicket) {
    this.#scope = scope;
    this.#options = options;
    this.#ticket = ticket;
    this.#startedAt = scope.env.clock.monotonic();
    this.result = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  send(request: () => Promise<T>): Promise<T> {
    const { queue, timeoutMs, overloadedMaxMs = 0 } = this.#options;
    if (queue === undefined) this.#send(request);
    else this.#queued = queue.submit((onEnded) => this.#send(request, onEnded), Math.max(timeoutMs, overloadedMaxMs));
    this.#wasQueued ||= this.#queued !== undefined;
    // After sending, so that the server works in the meantime.
    this.#startStep(this.#startedAt);
    return this.result;
  }

  /** Waits for a request that has already been sent. */
  follow(response: Promise<T>): Promise<T> {
    this.#noteSent();
    response.then(this.#resolve, this.#reject).finally(() => this.#end());
    this.#startStep(this.#startedAt);
    return this.result;
  }

  #send(request: () => Promise<T>, onEnded?: () => void): void {
    this.#noteSent();
    this.#scope.availability.inFlight += 1;
    void promiseOf(request).then(
      (value) => {
        this.#resolve(value);
        this.#settled(onEnded);
      },
      (error: unknown) => {
        if (!this.#isOver) this.#reject(isOutage(error) ? this.#failed(error) : error);
        this.#settled(onEnded);
      },
    );
  }

  #settled(onEnded: (() => void) | undefined): void {
    this.#scope.availability.inFlight -= 1;
    this.#end();
    onEnded?.();
  }

  #noteSent(): void {
    this.#sentAt = this.#scope.env.clock.monotonic();
    this.#wasQueued ||= (this.#scope.pool?.spareConnections?.() ?? 1) <= 0;
  }

  #end(): void {
    this.#isOver = true;
    this.#timer?.[Symbol.dispose]();
    this.#queued?.[Symbol.dispose]();
  }

  /** Returns the error for the caller. */
  #failed(error: EngineError): EngineError {
    const { availability, env } = this.#scope;
    const now = env.clock.monotonic();
    if (error.reason === 'overloaded') {
      // An outage fills the pool too.
      if (availability.failure === undefined) return error;
      return new EngineError(error.code, error.message, { outcome: error.outcome, cause: error.cause });
    }
    if (now - this.#startedAt >= SLOW_FAILURE_MS) availability.failed(this.#ticket, error, now);
    return error;
  }

  #startStep(from: Instant): void {
    const { clock, timers } = this.#scope.env;
    const { timeoutMs, overloadedMaxMs = timeoutMs } = this.#options;
    const stepMs = timeoutMs / STEPS;
    const dueAt = Instant.add(from, stepMs);
    this.#timer = timers.at(dueAt, () => {
      const now = clock.monotonic();
      if (now - dueAt > Math.max(stepMs, LATE_MS) && this.#repeats < REPEATS_MAX) this.#repeats += 1;
      else this.#steps += 1;
      if (this.#isWaitingForConnection(now)) this.#poolFullAt = now;
      if (this.#steps < STEPS) return this.#startStep(now);
      const isOverloaded = this.#isOverloaded(now, from);
      if (isOverloaded && this.#steps * stepMs < overloadedMaxMs) return this.#startStep(now);
      this.#timeOut(isOverloaded, now);
    });
  }

  get #respondedAt(): number {
    return Math.max(this.#scope.availability.respondedAt, this.#options.queue?.respondedAt ?? Number.NEGATIVE_INFINITY);
  }

  #isResponding(now: number): boolean {
    return this.#respondedAt > (this.#startedAt + now) / 2;
  }

  #isQueued(now: number): boolean {
    // A request with several statements needs a connection for each.
    const isBetweenStatements = this.#respondedAt > (this.#sentAt ?? now);
    return this.#wasQueued || (isBetweenStatements && (this.#scope.pool?.spareConnections?.() ?? 1) <= 0);
  }

  /** Whether other work may occupy every connection. Otherwise one of our requests has reached the server. */
  #isWaitingForConnection(now: number): boolean {
    const spare = this.#scope.pool?.spareConnections?.() ?? 0;
    return spare < 0 && this.#scope.availability.inFlight <= -spare && this.#isQueued(now);
  }

  #isOverloaded(now: number, stepStartedAt: number): boolean {
    const { availability } = this.#scope;
    const isQueued = this.#isQueued(now);
    // If later requests were answered, this one is stuck on a dead connection, a failed shard or a locked row.
    if (this.#isResponding(now)) return isQueued || availability.answeredUpTo <= (this.#sentAt ?? now);
    const hasBacklog = isQueued || availability.inFlight > BACKLOG_FROM;
    const silentMs = now - Math.max(this.#startedAt, this.#respondedAt, this.#poolFullAt);
    // An outage fills the pool too, so a full pool is no excuse once the server has failed.
    if (availability.isOpen || (availability.failure !== undefined && this.#poolFullAt === now)) return false;
    // It may have got its connection only a moment ago.
    return this.#poolFullAt >= stepStartedAt || (hasBacklog && silentMs < SILENCE_MIN_MS);
  }

  #timeOut(isOverloaded: boolean, now: Instant): void {
    const { what, timeoutMs } = this.#options;
    const why = isOverloaded
      ? 'the client is overloaded, or has no free connection'
      : 'the server is not responding, or the client has no free connection';
    const paused = this.#repeats > 0 ? '; this process was paused during that time' : '';
    const waitedMs = this.#steps === STEPS ? timeoutMs : Math.round((this.#steps * timeoutMs) / STEPS);
    const error = new EngineError('timed-out', `${what}: no response within ${waitedMs} ms: ${why}${paused}`, {
      reason: isOverloaded ? 'overloaded' : 'no-response',
      outcome: this.#sentAt === undefined ? 'not-applied' : 'unknown',
    });
    if (!isOverloaded && !this.#isResponding(now)) this.#scope.availability.failed(this.#ticket, error, now);
    this.#end();
    this.#reject(error);
  }
}
