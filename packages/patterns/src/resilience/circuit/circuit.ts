/**
 * The circuit breaker state machine. It stops calls to a failing service and detects recovery with a few probe calls
 * (Nygard, "Release It!", 2007, chapter 5; rates and windows follow resilience4j).
 *
 *              too many failed or slow calls               first call after openMs
 *     closed ------------------------------------> open -----------------------------------> half-open
 *       ^                                           ^                                            |
 *       |                                           +--- the probes fail, or take openMs --------+
 *       +------------------------------------ enough probes succeed -----------------------------+
 *
 * Each admitted call gets a ticket that identifies the current state. Results with a ticket from an earlier state are
 * ignored, so a late failure cannot reopen a recovered circuit or count as a probe.
 *
 * Pure: no clock, no timers. O(1).
 */
import { assert, type Instant } from '../../base/index.ts';
import { expectAbove, expectAtLeast, expectTime } from '../../base/numbers.ts';
import { type CallWindow, CountWindow, TimeWindow } from './call-window.ts';

/** The state of a circuit breaker: `closed` allows calls, `open` rejects them, and `half-open` allows trial calls. */
export type CircuitState = 'closed' | 'open' | 'half-open';

export interface CircuitOptions {
  /** Opens after this many consecutive failures, regardless of the rates. Default: disabled. */
  readonly failuresInARow?: number;
  /** Opens when at least this fraction of the calls in the window failed. In (0, 1]; default 0.5. */
  readonly failureRate?: number;
  /** Calls that take longer than this count as slow, whether they succeed or fail. Default: disabled. */
  readonly slowCallMs?: number;
  /** Opens when at least this fraction of the calls in the window were slow. In (0, 1]; default 1. */
  readonly slowRate?: number;
  /** The sliding window, by number of calls or by time. Default `{ calls: 100 }`. */
  readonly window?: { readonly calls: number } | { readonly windowMs: number; readonly buckets?: number };
  /**
   * Minimum number of calls in the window before rates are evaluated. They are evaluated only after a failed or slow
   * call. Default 20, or the window size if smaller.
   */
  readonly callsMin?: number;
  /** How long the circuit stays open. Default 30,000. */
  readonly openMs?: number;
  /** The open period doubles each time the probes fail, up to this limit. Default `openMs` (no growth). */
  readonly openMaxMs?: number;
  /** Number of probe calls admitted when half-open. They are judged by the same rates. Default 3. */
  readonly probes?: number;
}

/** Identifies an admitted call. Pass it to `record` or `cancel`. */
export type CircuitTicket = number;
export const REFUSED: CircuitTicket = -1;

/** The circuit breaker state machine, without a clock. `CircuitBreaker` wraps it as a policy. */
export class Circuit {
  readonly #failuresInARow: number;
  readonly #failureRate: number;
  readonly #slowCallMs: number;
  readonly #slowRate: number;
  readonly #callsMin: number;
  readonly #openMs: number;
  readonly #openMaxMs: number;
  readonly #probes: number;
  readonly #window: CallWindow;
  readonly #probed: CountWindow;
  readonly #isTimed: boolean;
  #state: CircuitState = 'closed';
  /** Incremented on every state change. */
  #generation = 0;
  #inARow = 0;
  #probing = 0;
  #openForMs = 0;
  #changedAt = Number.NEGATIVE_INFINITY;

  constructor(options: CircuitOptions = {}) {
    const window = options.window ?? { calls: 100 };
    this.#isTimed = 'windowMs' in window;
    this.#window =
      'windowMs' in window ? new TimeWindow(window.windowMs, window.buckets ?? 10) : new CountWindow(window.calls);
    this.#callsMin = options.callsMin ?? ('calls' in window ? Math.min(20, window.calls) : 20);
    this.#failuresInARow = options.failuresInARow ?? Number.POSITIVE_INFINITY;
    this.#failureRate = options.failureRate ?? 0.5;
    this.#slowCallMs = options.slowCallMs ?? Number.POSITIVE_INFINITY;
    this.#slowRate = options.slowRate ?? 1;
    this.#openMs = options.openMs ?? 30_000;
    this.#openMaxMs = options.openMaxMs ?? this.#openMs;
    this.#probes = options.probes ?? 3;
    expectAtLeast('failuresInARow', this.#failuresInARow, 1);
    assert(inUnit(this.#failureRate), `failureRate must be in (0, 1], not ${options.failureRate}`);
    assert(inUnit(this.#slowRate), `slowRate must be in (0, 1], not ${options.slowRate}`);
    expectAbove('slowCallMs', this.#slowCallMs, 0);
    expectAbove('openMs', this.#openMs, 0);
    assert(this.#openMaxMs >= this.#openMs, `openMaxMs must be at least openMs, not ${options.openMaxMs}`);
    expectAtLeast('callsMin', this.#callsMin, 1);
    assert(
      !('calls' in window) || this.#callsMin <= window.calls,
      `a window of ${'calls' in window ? window.calls : 0} calls can never reach callsMin (${this.#callsMin}); make the window larger`,
    );
    this.#probed = new CountWindow(this.#probes);
  }

  get state(): CircuitState {
    return this.#state;
  }

  /**
   * Whether `record` and `admit` use the time while closed. If false, the caller needs to read the clock only for
   * failures.
   */
  get needsTime(): boolean {
    return this.#isTimed || this.#slowCallMs !== Number.POSITIVE_INFINITY;
  }

  /** When an open circuit will admit a probe, or -Infinity if it is not open. */
  get opensAgainAt(): number {
    return this.#state === 'open' ? this.#changedAt + this.#openForMs : Number.NEGATIVE_INFINITY;
  }

  /** Returns a ticket if the call may proceed, otherwise `REFUSED`. */
  admit(now: Instant): CircuitTicket {
    if (this.#state === 'closed') return this.#generation;
    expectTime(now);
    // The clock went backwards. Restart the open period, or it would end late or never.
    if (now < this.#changedAt) this.#changedAt = now;
    if (this.#state === 'open') {
      if (now < this.#changedAt + this.#openForMs) return REFUSED;
      this.#probe(now);
    } else if (this.#probing + this.#probed.calls >= this.#probes) {
      // Admit new probes eventually, so that hanging probes cannot keep the circuit half-open forever.
      if (now < this.#changedAt + this.#openForMs) return REFUSED;
      this.#probe(now);
    }
    this.#probing += 1;
    return this.#generation;
  }

  /** Records the outcome of an admitted call. `tookMs` is used only if `slowCallMs` is set. */
  record(ticket: CircuitTicket, failed: boolean, tookMs: number, now: Instant): void {
    if (ticket !== this.#generation) return;
    const slow = tookMs > this.#slowCallMs;
    if (this.#state === 'half-open') {
      this.#probing -= 1;
      this.#probed.record(failed, slow);
      if (this.#probed.calls < this.#probes) return;
      if (this.#tooBad(this.#probed)) this.#open(now, Math.min(this.#openForMs * 2, this.#openMaxMs));
      else this.#close();
      return;
    }
    this.#inARow = failed ? this.#inARow + 1 : 0;
    this.#window.record(failed, slow, now);
    if (!failed && !slow) return;
    if (this.#inARow >= this.#failuresInARow) this.#open(now, this.#openMs);
    else if (this.#window.calls >= this.#callsMin && this.#tooBad(this.#window)) this.#open(now, this.#openMs);
  }

  /** Releases the ticket of a call whose outcome says nothing about the service's health. */
  cancel(ticket: CircuitTicket): void {
    if (ticket === this.#generation && this.#state === 'half-open') this.#probing -= 1;
  }

  #tooBad(window: CallWindow): boolean {
    return window.failed >= window.calls * this.#failureRate || window.slow >= window.calls * this.#slowRate;
  }

  #open(now: Instant, forMs: number): void {
    expectTime(now);
    this.#state = 'open';
    this.#generation += 1;
    this.#changedAt = now;
    this.#openForMs = forMs;
  }

  #probe(now: Instant): void {
    this.#state = 'half-open';
    this.#generation += 1;
    this.#changedAt = now;
    this.#probing = 0;
    this.#probed.clear();
  }

  #close(): void {
    this.#state = 'closed';
    this.#generation += 1;
    this.#inARow = 0;
    this.#window.clear();
  }
}

function inUnit(rate: number): boolean {
  return rate > 0 && rate <= 1;
}
