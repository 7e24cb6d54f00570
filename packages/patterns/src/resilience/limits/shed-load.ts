import type { Call, Policy, Sink, Stage } from '../call.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { isTimeout, ResilienceError } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { RandomNumber, Time } from '../world.ts';
import { AdaptiveThrottle, type AdaptiveThrottleOptions } from './adaptive-throttle.ts';

export interface ShedLoadOptions extends PolicyOptions, AdaptiveThrottleOptions {
  /**
   * Whether an error indicates overload, such as 429, 503 or a timeout. Any other error counts as an accepted request,
   * so that client errors do not increase throttling.
   */
  readonly isOverload: (error: unknown) => boolean;
}

/**
 * A policy that applies an `AdaptiveThrottle`. Rejected calls fail with `throttled`. Place it inside `Retry`, so that
 * each attempt counts, and close to the operation, so that rejections by an inner circuit breaker are not mistaken for
 * the service's.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/ranges/coordinator/admission.ts.
 */
export class ShedLoad implements Policy {
  readonly endsWithAttempts = true;
  readonly #time: SteadyTime;
  readonly #random: RandomNumber;
  readonly #throttle: AdaptiveThrottle;
  readonly #isOverload: (error: unknown) => boolean;
  readonly #name: string;
  readonly #events: EventChannel | undefined;

  constructor(time: Pick<Time, 'clock'>, random: RandomNumber, options: ShedLoadOptions) {
    this.#time = new SteadyTime(time);
    this.#random = random;
    this.#throttle = new AdaptiveThrottle(options);
    this.#isOverload = options.isOverload;
    this.#name = options.name ?? 'load shedding';
    this.#events = options.events;
  }

  /** The probability that the next call is rejected, in [0, 1). */
  get refusalProbability(): number {
    return this.#throttle.refusalProbability(this.#time.now());
  }

  bind(next: Stage): Stage {
    return {
      start: (call, sink) => {
        if (this.#throttle.admit(this.#random(), this.#time.now())) {
          next.start(call, new CountedCall(this, call, sink));
          return;
        }
        if (this.#events?.hasSubscribers === true)
          this.#events.publish({ kind: 'refused', policy: this.#name, code: 'throttled' });
        sink.fail(
          ResilienceError.of(
            'throttled',
            `${this.#name}: call not sent because the service is rejecting too many requests`,
          ),
        );
      },
    };
  }

  /** Internal: records an accepted request. */
  accepted(): void {
    this.#throttle.accepted(this.#time.now());
  }

  /** Internal: classifies and records a failed request. */
  failed(call: Call, error: unknown): void {
    // A cancelled call says nothing about overload, unless a timeout cancelled it.
    const isLeft = call.isCancelled && !isTimeout(call.reason);
    let isOverload = false;
    try {
      isOverload = !isLeft && this.#isOverload(call.isCancelled ? call.reason : error);
    } finally {
      if (!isOverload) this.accepted();
    }
  }
}

class CountedCall implements Sink {
  readonly policy: ShedLoad;
  readonly call: Call;
  readonly sink: Sink;

  constructor(policy: ShedLoad, call: Call, sink: Sink) {
    this.policy = policy;
    this.call = call;
    this.sink = sink;
  }

  succeed(value: unknown): void {
    this.policy.accepted();
    this.sink.succeed(value);
  }

  fail(error: unknown): void {
    let told = error;
    try {
      this.policy.failed(this.call, error);
    } catch (problem) {
      told = problem;
    }
    this.sink.fail(told);
  }
}
