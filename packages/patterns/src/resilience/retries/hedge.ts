/**
 * Hedged requests (Dean and Barroso, "The Tail at Scale", CACM 2013). If a call takes longer than usual, a second
 * attempt is sent. The first success wins and the other attempts are cancelled. In the paper, 2 % more requests cut the
 * 99.9th percentile of reading 1,000 keys from 1,800 ms to 74 ms.
 *
 * Hedge only idempotent calls, and set a budget, or a slow service receives twice the load. The operation should use
 * `attempt` to choose a different replica each time.
 *
 * Failures follow gRPC proposal A6. A failure starts the next attempt immediately and restarts the hedging delay. An
 * error's `retryAfterMs` postpones that attempt. A negative, infinite or unparsable value, or an open circuit, stops
 * further attempts and lets the running ones finish. A non-retryable error cancels all attempts.
 */
import { assert } from '../../base/index.ts';
import { expectAbove, expectAtLeast } from '../../base/numbers.ts';
import { captureResume, type Resume } from '../async-context.ts';
import { Call, type CancelListener, type Policy, type Sink, type Stage, startLater } from '../call.ts';
import { DueItem, SharedTimer } from '../due-list.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { isNotFinal, isOpenCircuit, isRefusal, pushbackMs } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { Time } from '../world.ts';
import type { AttemptBudget } from './retry-budget.ts';

export interface HedgeOptions extends PolicyOptions {
  /**
   * Delay before the next attempt: either fixed, or an adaptive estimate of a latency quantile that starts at
   * `initialMs`. Default: the 0.95 quantile, starting at 100 ms.
   */
  readonly after?: { readonly ms: number } | { readonly quantile: number; readonly initialMs: number };
  /** Maximum number of attempts, including the first. Default 2. */
  readonly attemptsMax?: number;
  /** Consulted before each additional attempt. Default: no budget. */
  readonly budget?: AttemptBudget;
  /** Whether another attempt may succeed. Default: all errors except `AbortError` and those with `retryable: false`. */
  readonly isRetryable?: (error: unknown) => boolean;
}

/**
 * Step size of the quantile estimate, as an exponent (stochastic approximation: Robbins and Monro, 1951). The estimate
 * uses only whether the first attempt finished within the delay. The latency of cancelled attempts is unknown, and
 * omitting or truncating it would shrink the delay indefinitely.
 */
const GAIN = 0.1;
/**
 * A call moves the estimate at most this factor away from the delay it started with. Otherwise a thousand calls that
 * hang together would compound the same evidence.
 */
const REACH = 2;
/** Minimum adaptive delay. Updates are multiplicative, so a delay of 0 could never grow again. */
const DELAY_MIN_MS = 0.01;
/** Initial step size. The delay falls quickly until a call first exceeds it. */
const GAIN_AT_FIRST = 1;

/** The abort reason for attempts that are no longer needed. */
const LOST = new DOMException('another attempt was faster', 'AbortError');

/** A policy that sends another attempt when a call is slow, and returns the first success. */
export class Hedge implements Policy, Disposable {
  readonly #time: SteadyTime;
  readonly #attemptsMax: number;
  readonly #quantile: number | undefined;
  readonly #budget: AttemptBudget | undefined;
  readonly #isRetryable: (error: unknown) => boolean;
  readonly #name: string;
  readonly #events: EventChannel | undefined;
  readonly #timer: SharedTimer<HedgedCall>;
  #delayMs: number;
  #gain = GAIN_AT_FIRST;

  constructor(time: Time, options: HedgeOptions = {}) {
    const { after = { quantile: 0.95, initialMs: 100 }, attemptsMax = 2 } = options;
    expectAtLeast('attemptsMax', attemptsMax, 2);
    this.#time = new SteadyTime(time);
    this.#attemptsMax = attemptsMax;
    this.#quantile = 'quantile' in after ? after.quantile : undefined;
    this.#delayMs = 'quantile' in after ? after.initialMs : after.ms;
    if (this.#quantile === undefined) expectAtLeast('after.ms', this.#delayMs, 0);
    else {
      assert(this.#quantile > 0 && this.#quantile < 1, `quantile must be in (0, 1), not ${this.#quantile}`);
      expectAbove('initialMs', this.#delayMs, 0);
    }
    this.#budget = options.budget;
    this.#isRetryable = options.isRetryable ?? isNotFinal;
    this.#name = options.name ?? 'hedge';
    this.#events = options.events;
    this.#timer = new SharedTimer(this.#time, (hedged) => this.#late(hedged));
  }

  /** The current hedging delay. */
  get delayMs(): number {
    return this.#delayMs;
  }

  bind(next: Stage): Stage {
    return {
      start: (call, sink) => {
        if (call.isCancelled) return sink.fail(call.reason);
        this.#budget?.deposit(this.#time.now());
        const hedged = new HedgedCall(this, call, sink, next);
        call.listen(hedged);
        hedged.begin(this.#delayMs);
      },
    };
  }

  #late(hedged: HedgedCall): void {
    if (hedged.attempts === 1 && !hedged.isPaid) this.#learn(hedged.delayMs, true);
    hedged.resume?.(hedged);
  }

  /** Internal: reschedules the next attempt. Returns false if no attempts remain. */
  schedule(hedged: HedgedCall, delayMs: number): boolean {
    this.#timer.remove(hedged);
    if (hedged.attempts >= this.#attemptsMax) return false;
    this.#timer.add(hedged, delayMs);
    return true;
  }

  /** Internal: cancels the scheduled attempt. */
  cancelNext(hedged: HedgedCall): void {
    this.#timer.remove(hedged);
  }

  /** Internal: withdraws one attempt from the budget. Returns false if no further attempt is allowed. */
  pay(hedged: HedgedCall): boolean {
    return hedged.attempts < this.#attemptsMax && this.#budget?.withdraw(this.#time.now()) !== false;
  }

  /** Internal: publishes the `hedged` event. */
  hedged({ attempts, delayMs }: HedgedCall): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'hedged', policy: this.#name, attempt: attempts + 1, delayMs });
  }

  /** Internal: whether the error is retryable. */
  worthMore(error: unknown): boolean {
    return this.#isRetryable(error);
  }

  /** Internal: records a successful call. */
  answered(hedged: HedgedCall): void {
    this.#budget?.succeeded();
    if (hedged.attempts === 1) this.#learn(hedged.delayMs, false);
  }

  /** Updates the quantile estimate from a call that started with `delayMs`. */
  #learn(delayMs: number, wasLate: boolean): void {
    if (this.#quantile === undefined) return;
    if (wasLate) this.#gain = GAIN;
    const now = this.#delayMs;
    const next = now * Math.exp(this.#gain * (wasLate ? this.#quantile : this.#quantile - 1));
    this.#delayMs = wasLate
      ? Math.max(now, Math.min(next, delayMs * REACH))
      : Math.min(now, Math.max(next, delayMs / REACH, DELAY_MIN_MS));
  }

  /** Internal: records a failed attempt in the budget. */
  failed(): void {
    this.#budget?.failed();
  }

  /**
   * Stops the timer. Running calls are no longer hedged, and a call with no running attempt fails with its last error.
   */
  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    for (let hedged = this.#timer.take(); hedged !== undefined; hedged = this.#timer.take()) hedged.leave();
  }
}

const due = (hedged: HedgedCall): void => hedged.due();

class HedgedCall extends DueItem implements CancelListener {
  readonly #policy: Hedge;
  readonly #call: Call;
  readonly #sink: Sink;
  readonly #next: Stage;
  readonly #running: Attempt[] = [];
  attempts = 0;
  /** The policy's hedging delay when the call started. */
  delayMs = 0;
  /** The next attempt has already been withdrawn from the budget and only awaits its timer. */
  isPaid = false;
  #isOver = false;
  /** The error that postponed the next attempt. */
  #error: unknown;
  /** Starts the next attempt in this call's async context. */
  resume: Resume<HedgedCall> | undefined;

  constructor(policy: Hedge, call: Call, sink: Sink, next: Stage) {
    super();
    this.#policy = policy;
    this.#call = call;
    this.#sink = sink;
    this.#next = next;
  }

  begin(delayMs: number): void {
    this.delayMs = delayMs;
    this.#attempt();
  }

  #attempt(): void {
    this.attempts += 1;
    this.isPaid = false;
    this.#schedule(this.delayMs);
    const call = new Call(this.#call.operation, this.#call.attempt + this.attempts - 1, undefined);
    const attempt = new Attempt(this, call);
    this.#running.push(attempt);
    if (this.attempts === 1) this.#next.start(call, attempt);
    else startLater(this.#next, call, attempt);
  }

  #schedule(delayMs: number): void {
    if (this.#policy.schedule(this, delayMs)) this.resume = captureResume(due);
  }

  due(): void {
    if (this.#isOver || this.isWaiting) return;
    if (this.isPaid || this.#policy.pay(this)) this.#more();
    else if (this.#running.length === 0) this.#fail(this.#error);
  }

  /** Called when the policy is disposed and the scheduled attempt will never start. */
  leave(): void {
    if (this.#running.length > 0) return;
    this.#stop();
    this.resume?.(this);
  }

  #more(): void {
    this.#policy.hedged(this);
    this.#attempt();
  }

  succeeded(attempt: Attempt, value: unknown): void {
    if (this.#isOver) return;
    this.#policy.answered(this);
    this.#end(attempt, LOST);
    this.#sink.succeed(value);
  }

  failed(attempt: Attempt, error: unknown): void {
    if (this.#isOver) return;
    this.#running.splice(this.#running.indexOf(attempt), 1);
    let canRetry: boolean;
    try {
      canRetry = this.#policy.worthMore(error);
    } catch (problem) {
      return this.#fail(problem);
    }
    const pushback = pushbackMs(error);
    const isUnwanted = pushback === Number.POSITIVE_INFINITY;
    // Local rejections and non-retryable errors, such as a malformed request, do not indicate overload.
    if ((canRetry || isUnwanted) && !isRefusal(error)) this.#policy.failed();
    if (!canRetry) return this.#fail(error);
    if (isUnwanted || isOpenCircuit(error)) this.#stop();
    else if (this.isPaid || this.#policy.pay(this)) {
      if (pushback === undefined) return this.#more();
      this.isPaid = true;
      this.#error = error;
      return this.#schedule(pushback);
    }
    if (this.#running.length === 0) this.#fail(error);
  }

  /** Prevents further attempts. */
  #stop(): void {
    this.attempts = Number.POSITIVE_INFINITY;
    this.isPaid = false;
    this.#policy.cancelNext(this);
  }

  #fail(error: unknown): void {
    this.#end(undefined, LOST);
    this.#sink.fail(error);
  }

  /** The whole call is cancelled. */
  cancelled(reason: unknown): void {
    if (this.#isOver) return;
    this.#end(undefined, reason);
    this.#sink.fail(reason);
  }

  #end(winner: Attempt | undefined, reason: unknown): void {
    this.#isOver = true;
    this.#policy.cancelNext(this);
    this.#call.ignore(this);
    for (const attempt of this.#running) if (attempt !== winner) attempt.call.cancel(reason);
  }
}

class Attempt implements Sink {
  readonly hedged: HedgedCall;
  readonly call: Call;

  constructor(hedged: HedgedCall, call: Call) {
    this.hedged = hedged;
    this.call = call;
  }

  succeed(value: unknown): void {
    this.hedged.succeeded(this, value);
  }

  fail(error: unknown): void {
    this.hedged.failed(this, error);
  }
}
