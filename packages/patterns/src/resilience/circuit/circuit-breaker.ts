import { Instant } from '../../base/index.ts';
import type { Call, Policy, Sink, Stage } from '../call.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { isAbort, isRefusal, isTimeout, ResilienceError } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { Time } from '../world.ts';
import { Circuit, type CircuitOptions, type CircuitState, type CircuitTicket, REFUSED } from './circuit.ts';

export interface CircuitBreakerOptions extends PolicyOptions, CircuitOptions {
  /**
   * Whether an error indicates an unhealthy service; a 404, for example, does not. By default all errors count except
   * an `AbortError` and rejections by inner policies, which never reached the service.
   */
  readonly isFailure?: (error: unknown) => boolean;
}

const NO_TIME: Instant = Instant.of(0);

/**
 * A policy that guards calls with a `Circuit`. While the circuit is open, calls fail with `circuit-open` at the cost of
 * one clock read. A call cancelled by its caller counts as neither success nor failure.
 *
 * Place it inside `Retry` so that each attempt is counted, and outside `Timeout` so that timeouts count as failures.
 */
export class CircuitBreaker implements Policy {
  readonly endsWithAttempts = true;
  readonly #time: SteadyTime;
  readonly #circuit: Circuit;
  readonly #slowCallMs: number;
  readonly #isFailure: ((error: unknown) => boolean) | undefined;
  readonly #name: string;
  readonly #events: EventChannel | undefined;

  /** If `time.loop` is set, a call does not count as slow merely because the event loop was blocked. */
  constructor(time: Pick<Time, 'clock' | 'loop'>, options: CircuitBreakerOptions = {}) {
    this.#time = new SteadyTime(time);
    this.#circuit = new Circuit(options);
    this.#slowCallMs = options.slowCallMs ?? Number.POSITIVE_INFINITY;
    this.#isFailure = options.isFailure;
    this.#name = options.name ?? 'circuit breaker';
    this.#events = options.events;
  }

  get state(): CircuitState {
    return this.#circuit.state;
  }

  bind(next: Stage): Stage {
    return { start: (call, sink) => this.#start(call, sink, next) };
  }

  #start(call: Call, sink: Sink, next: Stage): void {
    const circuit = this.#circuit;
    const before = circuit.state;
    const now = before !== 'closed' || circuit.needsTime ? this.#time.now() : NO_TIME;
    const ticket = circuit.admit(now);
    if (ticket === REFUSED) return this.#refuse(sink, now);
    if (before !== circuit.state) this.#changed(before);
    next.start(call, new GuardedCall(this, call, sink, ticket, now));
  }

  /** Internal: records the outcome of a guarded call. */
  record(ticket: CircuitTicket, startedAt: Instant, failed: boolean): void {
    const circuit = this.#circuit;
    const before = circuit.state;
    // A successful last probe can also open the circuit, if earlier probes failed.
    const now = failed || circuit.needsTime || before !== 'closed' ? this.#time.now() : NO_TIME;
    let tookMs = circuit.needsTime ? now - startedAt : 0;
    // Timer lag underestimates how long the event loop was blocked, because the timer fell due partway through.
    // Subtract it twice.
    if (tookMs > this.#slowCallMs) tookMs -= 2 * this.#time.lateMs;
    circuit.record(ticket, failed, tookMs, now);
    if (before !== circuit.state) this.#changed(before);
  }

  /** Internal: classifies and records the error of a guarded call. */
  failed(call: Call, ticket: CircuitTicket, startedAt: Instant, error: unknown): void {
    // Ignore cancellation unless it came from an outer timeout, which does reflect on the service.
    if (call.isCancelled && !isTimeout(call.reason)) return this.#circuit.cancel(ticket);
    const tellsNothing = !call.isCancelled && (isAbort(error) || isRefusal(error));
    let isFailure = true;
    try {
      isFailure = this.#isFailure === undefined ? !tellsNothing : this.#isFailure(error);
    } finally {
      if (tellsNothing && !isFailure) this.#circuit.cancel(ticket);
      else this.record(ticket, startedAt, isFailure);
    }
  }

  #refuse(sink: Sink, now: Instant): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'refused', policy: this.#name, code: 'circuit-open' });
    const waitMs = Math.max(0, this.#circuit.opensAgainAt - now);
    sink.fail(
      ResilienceError.of(
        'circuit-open',
        `${this.#name}: call rejected because the circuit is ${this.#circuit.state}`,
        waitMs,
      ),
    );
  }

  #changed(from: CircuitState): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'circuit', policy: this.#name, from, to: this.#circuit.state });
  }
}

class GuardedCall implements Sink {
  readonly breaker: CircuitBreaker;
  readonly call: Call;
  readonly sink: Sink;
  readonly ticket: CircuitTicket;
  readonly startedAt: Instant;

  constructor(breaker: CircuitBreaker, call: Call, sink: Sink, ticket: CircuitTicket, startedAt: Instant) {
    this.breaker = breaker;
    this.call = call;
    this.sink = sink;
    this.ticket = ticket;
    this.startedAt = startedAt;
  }

  succeed(value: unknown): void {
    this.breaker.record(this.ticket, this.startedAt, false);
    this.sink.succeed(value);
  }

  fail(error: unknown): void {
    let told = error;
    try {
      this.breaker.failed(this.call, this.ticket, this.startedAt, error);
    } catch (problem) {
      told = problem;
    }
    this.sink.fail(told);
  }
}
