/**
 * Combines policies into a pipeline, with the first policy outermost. Order matters; see the README. The chain is built
 * once, so a call through four policies costs a few hundred nanoseconds.
 */
import { offAbort, onAbort } from '../base/index.ts';
import { answerWith, Call, type CallContext, type Operation, type Policy, type Sink, type Stage } from './call.ts';
import { FailedAnswer, type FailureIn } from './failed-answer.ts';

export interface RunOptions {
  /** Cancels the call: it stops waiting in any queue or for a retry, and the operation's signal is aborted. */
  readonly signal?: AbortSignal | undefined;
}

export interface PipelineOptions {
  /**
   * Classifies resolved values as failures, such as HTTP 503 responses. Policies treat them like errors. If no attempt
   * succeeds, the caller receives the last such value. Default: every resolved value is a success.
   */
  readonly failureIn?: FailureIn | undefined;
}

const operationStage = (failureIn: FailureIn | undefined): Stage => ({
  start(call, sink) {
    if (call.isCancelled) return sink.fail(call.reason);
    let result: unknown;
    try {
      result = call.operation(call);
    } catch (error) {
      sink.fail(error);
      return;
    }
    call.follow(result, sink, failureIn);
  },
});

/** A chain of policies that runs operations. See `compose`. */
export class Pipeline {
  readonly #first: Stage;
  readonly #endsWithAttempts: boolean;

  constructor(policies: readonly Policy[], { failureIn }: PipelineOptions = {}) {
    this.#endsWithAttempts = policies.every((policy) => policy.endsWithAttempts === true);
    this.#first = policies.reduceRight<Stage>((next, policy) => policy.bind(next), operationStage(failureIn));
  }

  /**
   * Runs `operation` under the policies. Rejects with the operation's error, or with the `ResilienceError` of the
   * policy that ended the call. When `signal` is aborted, it rejects immediately with the signal's reason; a running
   * attempt continues until it observes its own signal.
   */
  run<T>(operation: Operation<T>, options?: RunOptions): Promise<T> {
    const signal = options?.signal;
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    const call = new RootCall(operation, this.#endsWithAttempts, signal);
    try {
      this.#first.start(call, call);
    } catch (error) {
      call.fail(error);
    }
    return call.promise() as Promise<T>;
  }

  /**
   * Returns a function that runs `operation` under the policies. The operation receives the call context, then the
   * arguments.
   */
  wrap<A extends unknown[], T>(
    operation: (call: CallContext, ...args: A) => PromiseLike<T> | T,
  ): (...args: A) => Promise<T> {
    return (...args) => this.run((call) => operation(call, ...args));
  }
}

/**
 * Creates a pipeline. `compose(retry, breaker, timeout)` wraps the timeout in the breaker, and the breaker in the
 * retry. The list may be empty.
 */
export function compose(...policies: readonly Policy[]): Pipeline {
  return new Pipeline(policies);
}

/**
 * The outermost call, which owns the caller's promise. If only an attempt can settle the call, that promise is chained
 * on the first attempt's. A separate promise is created only if the call starts later or outlives that attempt.
 */
class RootCall extends Call implements Sink {
  #state: 'starting' | 'following' | 'pending' | 'succeeded' | 'failed';
  /** The result or the error. */
  #outcome: unknown;
  /** The promise chained on the first attempt. */
  #chained: Promise<unknown> | undefined;
  #resolve: ((value: unknown) => void) | undefined;
  #reject: ((error: unknown) => void) | undefined;
  readonly #outer: AbortSignal | undefined;

  constructor(operation: Operation<unknown>, endsWithAttempts: boolean, outer: AbortSignal | undefined) {
    super(operation, 1, undefined);
    this.#state = endsWithAttempts && outer === undefined ? 'starting' : 'pending';
    this.#outer = outer;
    onAbort(outer, this);
  }

  override follow(result: unknown, sink: Sink, failureIn: FailureIn | undefined): void {
    // Chain only on real promises: a thenable's `then` may not return one.
    if (this.#state !== 'starting' || !(result instanceof Promise)) return super.follow(result, sink, failureIn);
    this.#state = 'following';
    this.#chained = result.then(
      (value) => {
        answerWith(value, sink, failureIn);
        return this.#settled();
      },
      (error) => {
        sink.fail(error);
        return this.#settled();
      },
    );
  }

  succeed(value: unknown): void {
    if (this.#state === 'succeeded' || this.#state === 'failed') return;
    this.#state = 'succeeded';
    this.#outcome = value;
    offAbort(this.#outer, this);
    this.#resolve?.(value);
  }

  fail(error: unknown): void {
    if (error instanceof FailedAnswer) return this.succeed(error.answer);
    if (this.#state === 'succeeded' || this.#state === 'failed') return;
    this.#state = 'failed';
    this.#outcome = error;
    offAbort(this.#outer, this);
    this.#reject?.(error);
  }

  /** Returns the caller's promise. Call it once, after the call has started. */
  promise(): Promise<unknown> {
    if (this.#chained !== undefined) return this.#chained;
    if (this.#state === 'succeeded') return Promise.resolve(this.#outcome);
    if (this.#state === 'failed') return Promise.reject(this.#outcome);
    return this.#later();
  }

  #settled(): unknown {
    if (this.#state === 'succeeded') return this.#outcome;
    if (this.#state === 'failed') throw this.#outcome;
    return this.#later();
  }

  #later(): Promise<unknown> {
    this.#state = 'pending';
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** Handles the abort event of the caller's signal. */
  handleEvent(): void {
    const { reason } = this.#outer!;
    this.fail(reason);
    this.cancel(reason);
  }
}
