/**
 * Retries failed calls with exponential backoff, jitter, an attempt limit and an optional shared budget. Retry only
 * calls that are idempotent or carry a request id (see the idempotent receiver in `transactions`).
 *
 * An error's `retryAfterMs` replaces the delay and resets the backoff (gRPC proposal A6, "Pushback"). A negative,
 * infinite or unparsable value means "do not retry". If the error is a rejection by an inner policy, `retryAfterMs` is
 * only a minimum delay.
 */

import { expectAtLeast } from '../../base/numbers.ts';
import { captureResume } from '../async-context.ts';
import { type Call, type CancelListener, type Policy, type Sink, type Stage, startLater } from '../call.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { isNotFinal, isOpenCircuit, isRefusal, pushbackMs } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { RandomNumber, Time } from '../world.ts';
import { Backoff, type BackoffOptions } from './backoff.ts';
import type { AttemptBudget } from './retry-budget.ts';

/** Why retrying stopped: attempts are exhausted, the error is not retryable, or the budget is spent. */
export type GiveUpReason = 'attempts' | 'error' | 'budget';

export interface RetryOptions extends PolicyOptions {
  /** Maximum number of attempts, including the first. Default 3. */
  readonly attemptsMax?: number;
  readonly backoff?: BackoffOptions;
  /**
   * Whether to retry an error. Default: all errors except `AbortError`, those with `retryable: false`, and
   * `circuit-open`, since a circuit stays open longer than callers usually wait.
   */
  readonly isRetryable?: (error: unknown, attempt: number) => boolean;
  /** Share one budget among all callers of the same service. Default: no budget. */
  readonly budget?: AttemptBudget;
  /**
   * Returns the delay that the service requested, or Infinity for "do not retry". Default: the error's `retryAfterMs`.
   */
  readonly pushbackMs?: (error: unknown) => number | undefined;
  /** Produces the error to reject with when retrying stops. Default: the last error. */
  readonly lastError?: (error: unknown, attempts: number, why: GiveUpReason) => unknown;
}

/** A policy that retries failed calls with backoff and jitter. */
export class Retry implements Policy {
  readonly endsWithAttempts = true;
  readonly #time: SteadyTime;
  readonly #random: RandomNumber;
  readonly #backoff: Backoff;
  readonly #attemptsMax: number;
  readonly #isRetryable: (error: unknown, attempt: number) => boolean;
  readonly #budget: AttemptBudget | undefined;
  readonly #pushbackMs: (error: unknown) => number | undefined;
  readonly #lastError: RetryOptions['lastError'];
  readonly #name: string;
  readonly #events: EventChannel | undefined;

  constructor(time: Time, random: RandomNumber, options: RetryOptions = {}) {
    this.#time = new SteadyTime(time);
    this.#random = random;
    this.#backoff = new Backoff(options.backoff);
    this.#attemptsMax = options.attemptsMax ?? 3;
    expectAtLeast('attemptsMax', this.#attemptsMax, 1);
    this.#isRetryable = options.isRetryable ?? ((error) => isNotFinal(error) && !isOpenCircuit(error));
    this.#budget = options.budget;
    this.#pushbackMs = options.pushbackMs ?? pushbackMs;
    this.#lastError = options.lastError;
    this.#name = options.name ?? 'retry';
    this.#events = options.events;
  }

  bind(next: Stage): Stage {
    return {
      start: (call, sink) => {
        this.#budget?.deposit(this.#time.now());
        next.start(call, new RetriedCall(this, call, sink, next));
      },
    };
  }

  /** Internal: records a success in the budget. */
  succeeded(): void {
    this.#budget?.succeeded();
  }

  /** Internal: returns the delay before the next attempt, or undefined to stop retrying. */
  delayAfter(error: unknown, attempt: number, waits: Waits): number | undefined {
    const isRetryable = this.#isRetryable(error, attempt);
    const pushback = this.#pushbackMs(error);
    const isUnwanted = pushback === Number.POSITIVE_INFINITY;
    // Local rejections and non-retryable errors, such as a malformed request, do not indicate overload.
    if ((isRetryable || isUnwanted) && !isRefusal(error)) this.#budget?.failed();
    if (!isRetryable || isUnwanted) return this.#giveUp('error', attempt, error, waits);
    if (attempt >= this.#attemptsMax) return this.#giveUp('attempts', attempt, error, waits);
    if (this.#budget?.withdraw(this.#time.now()) === false) return this.#giveUp('budget', attempt, error, waits);
    const delayMs = this.#delayMs(waits, pushback, isRefusal(error));
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'retry', policy: this.#name, attempt: attempt + 1, delayMs, error });
    return delayMs;
  }

  #delayMs(waits: Waits, pushback: number | undefined, isLeast: boolean): number {
    if (pushback !== undefined && !isLeast) {
      waits.delays = 0;
      waits.delayMs = 0;
      return pushback;
    }
    waits.delays += 1;
    waits.delayMs = Math.max(this.#backoff.delayMs(waits.delays, waits.delayMs, this.#random), pushback ?? 0);
    return waits.delayMs;
  }

  /** Internal: schedules the next attempt. */
  wait(delayMs: number, fn: () => void): Disposable {
    return this.#time.after(delayMs, fn);
  }

  #giveUp(why: GiveUpReason, attempts: number, error: unknown, waits: Waits): undefined {
    waits.lastError = this.#lastError === undefined ? error : this.#lastError(error, attempts, why);
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'gave-up', policy: this.#name, attempts, why, error });
  }
}

/** Backoff state of a call: the number of delays since the last pushback, and the latest delay. */
interface Waits {
  delays: number;
  delayMs: number;
  /** The error to reject with once retrying stops. */
  lastError: unknown;
}

const again = (retried: RetriedCall): void => retried.again();

class RetriedCall implements Sink, CancelListener, Waits {
  readonly #policy: Retry;
  readonly #call: Call;
  readonly #sink: Sink;
  readonly #next: Stage;
  delays = 0;
  delayMs = 0;
  lastError: unknown = undefined;
  #attempt = 1;
  #current: Call | undefined;
  #timer: Disposable | undefined;

  constructor(policy: Retry, call: Call, sink: Sink, next: Stage) {
    this.#policy = policy;
    this.#call = call;
    this.#sink = sink;
    this.#next = next;
  }

  succeed(value: unknown): void {
    this.#policy.succeeded();
    this.#current?.end();
    this.#sink.succeed(value);
  }

  fail(error: unknown): void {
    this.#current?.end();
    this.#current = undefined;
    if (this.#call.isCancelled) return this.#sink.fail(error);
    let delayMs: number | undefined;
    try {
      delayMs = this.#policy.delayAfter(error, this.#attempt, this);
    } catch (problem) {
      return this.#sink.fail(problem);
    }
    if (delayMs === undefined) return this.#sink.fail(this.lastError);
    this.#call.listen(this);
    const resume = captureResume(again);
    this.#timer = this.#policy.wait(delayMs, () => resume(this));
  }

  /** Called if the call is cancelled during the backoff delay. */
  cancelled(reason: unknown): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    this.#sink.fail(reason);
  }

  again(): void {
    // The call was cancelled after the timer fired, and has already been rejected.
    if (this.#timer === undefined) return;
    this.#timer = undefined;
    this.#call.ignore(this);
    this.#attempt += 1;
    this.#current = this.#call.child(this.#attempt);
    startLater(this.#next, this.#current, this);
  }
}
