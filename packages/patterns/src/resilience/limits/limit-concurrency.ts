/**
 * A bulkhead whose size adapts to the service's capacity (see `ConcurrencyLimit`). Excess calls fail with
 * `limit-reached`. They can be queued instead, but a queue hides back-pressure from callers.
 */

import { expectAtLeast } from '../../base/numbers.ts';
import type { Call, Policy, Sink, Stage } from '../call.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { isTimeUp, ResilienceError } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { Time } from '../world.ts';
import { type ConcurrencyLimit, GradientLimit } from './concurrency-limit.ts';
import { Gate } from './gate.ts';
import { PermitCall } from './permit-call.ts';

export interface LimitConcurrencyOptions extends PolicyOptions {
  /** The limit algorithm. Do not share an instance between policies. Default: a new `GradientLimit`. */
  readonly limit?: ConcurrencyLimit;
  /** Maximum number of queued calls. Default 0. */
  readonly waitersMax?: number;
  /** Interval between limit updates. An update also needs `samplesMin` samples. Default 1,000. */
  readonly windowMs?: number;
  /** Minimum number of samples per update. Default 10. */
  readonly samplesMin?: number;
  /**
   * Whether an error indicates overload. Other failures are not sampled. Default: errors with code `timed-out`, and the
   * platform's `TimeoutError`.
   */
  readonly isDrop?: (error: unknown) => boolean;
}

/** A policy that limits concurrent calls to an adaptive limit. */
export class LimitConcurrency implements Policy {
  readonly endsWithAttempts = true;
  readonly #time: SteadyTime;
  readonly #limit: ConcurrencyLimit;
  readonly #gate: Gate;
  readonly #windowMs: number;
  readonly #samplesMin: number;
  readonly #isDrop: (error: unknown) => boolean;
  readonly #name: string;
  readonly #events: EventChannel | undefined;
  #windowEndsAt: number;
  #samples = 0;
  #sumMs = 0;
  #inFlight = 0;
  #dropped = false;

  constructor(time: Pick<Time, 'clock'>, options: LimitConcurrencyOptions = {}) {
    const { limit = new GradientLimit(), waitersMax = 0, windowMs = 1_000, samplesMin = 10 } = options;
    expectAtLeast('limit', limit.limit, 1);
    expectAtLeast('waitersMax', waitersMax, 0);
    expectAtLeast('windowMs', windowMs, 0);
    expectAtLeast('samplesMin', samplesMin, 0);
    this.#time = new SteadyTime(time);
    this.#limit = limit;
    this.#gate = new Gate(limit.limit, waitersMax);
    this.#windowMs = windowMs;
    this.#windowEndsAt = this.#time.now() + windowMs;
    this.#samplesMin = samplesMin;
    this.#isDrop = options.isDrop ?? isTimeUp;
    this.#name = options.name ?? 'concurrency limit';
    this.#events = options.events;
  }

  get limit(): number {
    return this.#gate.limit;
  }

  get running(): number {
    return this.#gate.running;
  }

  bind(next: Stage): Stage {
    return {
      start: (call, sink) => {
        if (call.isCancelled) return sink.fail(call.reason);
        if (!new LimitedCall(this, call, sink, next, this.#gate).ask()) this.#refuse(sink);
      },
    };
  }

  /** Internal: records the start of a call and returns the time. */
  begin(): number {
    if (this.#gate.running > this.#inFlight) this.#inFlight = this.#gate.running;
    return this.#time.now();
  }

  /** Internal: records the end of a call. `error` is undefined on success. */
  end(startedAt: number, isCancelled: boolean, hasFailed: boolean, error: unknown): void {
    const now = this.#time.now();
    const isDrop = hasFailed && this.#isDrop(error);
    // Failed and cancelled calls may end early, so their duration is not a latency sample.
    if (isDrop) this.#dropped = true;
    if (isDrop || (!hasFailed && !isCancelled)) this.#sample(now - startedAt, now);
  }

  #sample(tookMs: number, now: number): void {
    this.#samples += 1;
    this.#sumMs += tookMs;
    if (now < this.#windowEndsAt || this.#samples < this.#samplesMin) return;
    const from = this.#gate.limit;
    this.#limit.update({ rttMs: this.#sumMs / this.#samples, inFlight: this.#inFlight, dropped: this.#dropped });
    this.#startWindow(now);
    const to = this.#limit.limit;
    // Ignore a limit below 1 or NaN. It would admit no calls, so no sample could ever correct it.
    if (to === from || !(to >= 1)) return;
    if (this.#events?.hasSubscribers === true) this.#events.publish({ kind: 'limit', policy: this.#name, from, to });
    this.#gate.limit = to;
  }

  #startWindow(now: number): void {
    this.#windowEndsAt = now + this.#windowMs;
    this.#samples = 0;
    this.#sumMs = 0;
    this.#inFlight = this.#gate.running;
    this.#dropped = false;
  }

  #refuse(sink: Sink): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'refused', policy: this.#name, code: 'limit-reached' });
    sink.fail(
      ResilienceError.of('limit-reached', `${this.#name}: limit reached with ${this.#gate.running} calls running`),
    );
  }
}

class LimitedCall extends PermitCall {
  readonly #policy: LimitConcurrency;
  #startedAt = 0;

  constructor(policy: LimitConcurrency, call: Call, sink: Sink, next: Stage, gate: Gate) {
    super(call, sink, next, gate);
    this.#policy = policy;
  }

  override begin(): void {
    this.#startedAt = this.#policy.begin();
    super.begin();
  }

  override succeed(value: unknown): void {
    try {
      this.#policy.end(this.#startedAt, this.call.isCancelled, false, undefined);
    } finally {
      super.succeed(value);
    }
  }

  override fail(error: unknown): void {
    let told = error;
    try {
      this.#policy.end(this.#startedAt, this.call.isCancelled, true, error);
    } catch (problem) {
      told = problem;
    }
    super.fail(told);
  }
}
