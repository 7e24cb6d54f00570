import { type Call, type CallContext, type Policy, type Sink, type Stage, settleWith } from './call.ts';
import type { EventChannel, PolicyOptions } from './events.ts';
import { isAbort } from './resilience-error.ts';

export interface FallbackOptions extends PolicyOptions {
  /** Produces the fallback result, such as stale data or a default. It may throw. */
  readonly answer: (error: unknown, call: CallContext) => unknown;
  /** Selects the errors that trigger the fallback. Default: all except `AbortError`. */
  readonly handles?: (error: unknown) => boolean;
}

/**
 * A policy that replaces a failure with an alternative result. Cancelled calls get no fallback.
 *
 * It normally goes outermost; further in, it hides failures from circuit breakers and retries. The fallback must not
 * depend on what just failed. Exercise it regularly, because a path used only during outages tends to be broken.
 */
export class Fallback implements Policy {
  readonly endsWithAttempts = true;
  readonly #answer: (error: unknown, call: CallContext) => unknown;
  readonly #handles: (error: unknown) => boolean;
  readonly #name: string;
  readonly #events: EventChannel | undefined;

  constructor(options: FallbackOptions) {
    this.#answer = options.answer;
    this.#handles = options.handles ?? ((error) => !isAbort(error));
    this.#name = options.name ?? 'fallback';
    this.#events = options.events;
  }

  bind(next: Stage): Stage {
    return {
      start: (call, sink) => {
        next.start(call, new ReplaceableCall(this, call, sink));
      },
    };
  }

  /** Internal: applies the fallback to a failed call. */
  failed(call: Call, sink: Sink, error: unknown): void {
    let answer: unknown;
    try {
      if (call.isCancelled || !this.#handles(error)) return sink.fail(error);
      if (this.#events?.hasSubscribers === true) this.#events.publish({ kind: 'fell-back', policy: this.#name, error });
      answer = this.#answer(error, call);
    } catch (problem) {
      return sink.fail(problem);
    }
    settleWith(answer, sink);
  }
}

class ReplaceableCall implements Sink {
  readonly policy: Fallback;
  readonly call: Call;
  readonly sink: Sink;

  constructor(policy: Fallback, call: Call, sink: Sink) {
    this.policy = policy;
    this.call = call;
    this.sink = sink;
  }

  succeed(value: unknown): void {
    this.sink.succeed(value);
  }

  fail(error: unknown): void {
    this.policy.failed(this.call, this.sink, error);
  }
}
