import type { Instant } from '@quorate/patterns/base';
import { Circuit, type CircuitTicket } from '@quorate/patterns/resilience';
import type { EngineError } from '../errors/engine-error.ts';

/** The circuit opens after this many slow failures without a response in between. */
const FAILURES_TO_OPEN = 3;
/** While the circuit is open, one request per interval is sent as a probe. */
export const PROBE_INTERVAL_MS = 1000;
/** Failures say nothing about the server after this long without a call. */
const STALE_MS = 30_000;

interface Failures {
  readonly circuit: Circuit;
  error: EngineError;
  lastCallAt: number;
}

/** Tracks whether one port of a backend is responding. Any response, however late, closes its circuit breaker. */
export class Availability {
  /** When the last response arrived. */
  respondedAt: number = Number.NEGATIVE_INFINITY;
  /** When the newest request that has had a response was sent. */
  answeredUpTo: number = Number.NEGATIVE_INFINITY;
  /** The guarded requests that were sent and have not settled, including those that have timed out. */
  inFlight = 0;
  /** Settles with the probe that is in flight. Never rejects. */
  probe: Promise<void> | undefined;
  #failures: Failures | undefined;

  /** The last failure that was attributed to the backend, unless it has responded since. */
  get failure(): EngineError | undefined {
    return this.#failures?.error;
  }

  get isOpen(): boolean {
    return this.#failures !== undefined && this.#failures.circuit.state !== 'closed';
  }

  /** Returns a ticket for `failed`, or `REFUSED`. While the circuit is open, a request with a ticket is a probe. */
  admit(now: Instant): CircuitTicket {
    if (this.#failures !== undefined && now - this.#failures.lastCallAt > STALE_MS) this.#failures = undefined;
    // 0 is also the first ticket of the circuit that the next failure creates.
    if (this.#failures === undefined) return 0;
    this.#failures.lastCallAt = now;
    return this.#failures.circuit.admit(now);
  }

  responded(sentAt: number, now: number): void {
    this.respondedAt = now;
    this.answeredUpTo = Math.max(this.answeredUpTo, sentAt);
    this.#failures = undefined;
  }

  failed(ticket: CircuitTicket, error: EngineError, now: Instant): void {
    this.#failures ??= {
      circuit: new Circuit({ failuresInARow: FAILURES_TO_OPEN, openMs: PROBE_INTERVAL_MS, probes: 1 }),
      error,
      lastCallAt: now,
    };
    this.#failures.error = error;
    this.#failures.lastCallAt = now;
    this.#failures.circuit.record(ticket, true, 0, now);
  }
}
