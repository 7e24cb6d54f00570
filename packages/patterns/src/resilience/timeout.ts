/**
 * Fails a call after a fixed time. The caller is rejected immediately, the operation's signal is aborted, and a late
 * result is ignored. The operation may have taken effect (`outcome: 'unknown'`), so retry only idempotent calls. If the
 * event loop was blocked, pending responses are processed before calls time out.
 *
 * Place it inside `Retry` to limit each attempt, or outside to limit the whole call. O(1), with one timer for all
 * calls.
 */

import { expectAbove } from '../base/numbers.ts';
import { captureResume, type Resume } from './async-context.ts';
import type { Call, Policy, Sink, Stage } from './call.ts';
import { DueItem, SharedTimer } from './due-list.ts';
import type { EventChannel, PolicyOptions } from './events.ts';
import { ResilienceError } from './resilience-error.ts';
import { SteadyTime } from './steady-time.ts';
import type { Time } from './world.ts';

export interface TimeoutOptions extends PolicyOptions {
  readonly timeoutMs: number;
}

/** A policy that fails a call with `timed-out` after `timeoutMs`. */
export class Timeout implements Policy, Disposable {
  readonly #timeoutMs: number;
  readonly #name: string;
  readonly #events: EventChannel | undefined;
  readonly #timer: SharedTimer<TimedCall>;

  constructor(time: Time, options: TimeoutOptions) {
    expectAbove('timeoutMs', options.timeoutMs, 0);
    this.#timeoutMs = options.timeoutMs;
    this.#name = options.name ?? 'timeout';
    this.#events = options.events;
    this.#timer = new SharedTimer(new SteadyTime(time), (timed) => this.#expire(timed));
  }

  /** Number of calls in flight. */
  get pending(): number {
    return this.#timer.size;
  }

  bind(next: Stage): Stage {
    const timer = this.#timer;
    const timeoutMs = this.#timeoutMs;
    return {
      start(call, sink) {
        const timed = new TimedCall(call, sink, timer);
        timer.add(timed, timeoutMs);
        next.start(timed.call, timed);
      },
    };
  }

  #expire(timed: TimedCall): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'timed-out', policy: this.#name, timeoutMs: this.#timeoutMs });
    timed.expire(ResilienceError.of('timed-out', `${this.#name}: no answer within ${this.#timeoutMs} ms`));
  }

  /** Stops the timer. Running calls no longer time out. */
  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }
}

const giveUp = (timed: TimedCall): void => timed.giveUp();

class TimedCall extends DueItem implements Sink {
  readonly call: Call;
  readonly sink: Sink;
  readonly timer: SharedTimer<TimedCall>;
  /**
   * Restores the caller's async context for outer policies that may continue the call. Not needed if this policy is
   * outermost.
   */
  readonly resume: Resume<TimedCall> | undefined;
  /** The timeout error, set on expiry. */
  error: ResilienceError | undefined = undefined;

  constructor(parent: Call, sink: Sink, timer: SharedTimer<TimedCall>) {
    super();
    this.call = parent.child(parent.attempt);
    this.sink = sink;
    this.timer = timer;
    this.resume = sink === (parent as unknown) ? undefined : captureResume(giveUp);
  }

  succeed(value: unknown): void {
    if (!this.timer.remove(this)) return;
    this.call.end();
    this.sink.succeed(value);
  }

  fail(error: unknown): void {
    if (!this.timer.remove(this)) return;
    this.call.end();
    this.sink.fail(error);
  }

  expire(error: ResilienceError): void {
    this.error = error;
    if (this.resume === undefined) this.giveUp();
    else this.resume(this);
  }

  giveUp(): void {
    this.call.end();
    this.sink.fail(this.error);
    this.call.cancel(this.error);
  }
}
