/**
 * A retry budget limits retries to a fraction of all calls. During an outage, retries multiply the load (64 times for
 * three layers of three retries) and can prevent recovery. Give every retrying layer a budget.
 */
import { assert, type Instant } from '../../base/index.ts';
import { expectAbove, expectAtLeast } from '../../base/numbers.ts';
import { SlidingWindow } from '../sliding-window.ts';

/** The budget that `Retry` and `Hedge` consult before each additional attempt. */
export interface AttemptBudget {
  /** Records a first attempt. */
  deposit(now: Instant): void;
  /** Requests an additional attempt. Returns false if the budget is exhausted. */
  withdraw(now: Instant): boolean;
  /** Records a successful attempt. */
  succeeded(): void;
  /**
   * Records a failure that reflects the service's health. Not called for permanent errors such as a malformed request.
   */
  failed(): void;
}

export interface RetryBudgetOptions {
  /** Retries allowed per call. Default 0.2. */
  readonly ratio?: number;
  /** Retries per second that are always allowed, for periods of low traffic. Default 10. */
  readonly reservePerSecond?: number;
  /** How long each call's deposit remains valid. Default 10,000. */
  readonly windowMs?: number;
}

/**
 * A budget of ratio · calls + reserve retries in a sliding window, like Finagle's `RetryBudget` and Envoy's retry
 * budget. O(1).
 */
export class RetryBudget implements AttemptBudget {
  readonly #ratio: number;
  readonly #reserve: number;
  readonly #window: SlidingWindow;

  constructor(options: RetryBudgetOptions = {}) {
    const { ratio = 0.2, reservePerSecond = 10, windowMs = 10_000 } = options;
    expectAtLeast('ratio', ratio, 0);
    expectAtLeast('reservePerSecond', reservePerSecond, 0);
    this.#ratio = ratio;
    this.#reserve = (reservePerSecond * windowMs) / 1000;
    this.#window = new SlidingWindow(windowMs, 10, 2);
  }

  /** Retries that may be sent at `now`. */
  balance(now: Instant): number {
    this.#window.advance(now);
    return this.#ratio * this.#window.total(0) + this.#reserve - this.#window.total(1);
  }

  deposit(now: Instant): void {
    this.#window.advance(now);
    this.#window.add(0);
  }

  withdraw(now: Instant): boolean {
    // Tolerate floating-point error in the fractional deposits.
    if (this.balance(now) < 1 - 1e-9) return false;
    this.#window.add(1);
    return true;
  }

  succeeded(): void {}
  failed(): void {}
}

export interface RetryThrottleOptions {
  /** The number of tokens when the budget is full, in (0, 1000]. Default 10. */
  readonly tokensMax?: number;
  /** Tokens added per success, > 0. Default 0.1. */
  readonly tokenRatio?: number;
}

/**
 * A budget based on call outcomes (gRPC proposal A6, "Throttling Retry Attempts and Hedged RPCs"). A failure removes
 * one token and a success adds `tokenRatio`. Retries stop while at most half of the tokens remain. Needs no clock.
 * O(1).
 */
export class RetryThrottle implements AttemptBudget {
  readonly #max: number;
  readonly #ratio: number;
  #tokens: number;

  constructor(options: RetryThrottleOptions = {}) {
    const { tokensMax = 10, tokenRatio = 0.1 } = options;
    assert(tokensMax > 0 && tokensMax <= 1000, `tokensMax must be in (0, 1000], not ${tokensMax}`);
    expectAbove('tokenRatio', tokenRatio, 0);
    // The proposal uses three decimal places, so count in integer thousandths. The minimum of 1 ensures that tokens are
    // replenished.
    this.#max = Math.max(1, Math.round(tokensMax * 1000));
    this.#ratio = Math.max(1, Math.round(tokenRatio * 1000));
    this.#tokens = this.#max;
  }

  get tokens(): number {
    return this.#tokens / 1000;
  }

  deposit(): void {}

  withdraw(): boolean {
    return this.#tokens > this.#max / 2;
  }

  succeeded(): void {
    this.#tokens = Math.min(this.#max, this.#tokens + this.#ratio);
  }

  failed(): void {
    this.#tokens = Math.max(0, this.#tokens - 1000);
  }
}
