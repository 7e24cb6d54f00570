/**
 * The protocol that chains policies around an operation without allocating a promise or closure per policy and call.
 * `Policy.bind` wraps the next stage and returns a new one. `Stage.start` starts a call and reports its outcome to a
 * sink. Only the outermost stage creates a promise.
 *
 * If a user callback such as `isRetryable` or `isFailure` throws, the call fails with that exception instead of the
 * original error. The policy still records the call as finished.
 *
 *     run -> Stage(retry) -> Stage(breaker) -> Stage(timeout) -> operation
 *              sink <---------- sink <----------- sink <------------+
 */
import type { FailureIn } from './failed-answer.ts';

/** The context passed to an operation. */
export interface CallContext {
  /**
   * Aborted when this attempt is no longer needed: the caller cancelled, a timeout fired, or another hedged attempt
   * won. Created lazily, so it costs nothing if the operation does not read it.
   */
  readonly signal: AbortSignal;
  /** 1 for the first try; raised by retries and hedges. */
  readonly attempt: number;
}

export type Operation<T> = (call: CallContext) => PromiseLike<T> | T;

/** Receives the outcome of a call. Only the first outcome counts; a sink that may be called again ignores the rest. */
export interface Sink {
  succeed(value: unknown): void;
  fail(error: unknown): void;
}

/** Notified once when a call is cancelled. */
export interface CancelListener {
  cancelled(reason: unknown): void;
}

export interface Stage {
  start(call: Call, sink: Sink): void;
}

export interface Policy {
  /** Returns a stage that guards `next`. If a policy is bound twice, both stages share its state. */
  bind(next: Stage): Stage;
  /**
   * True if the policy never settles a call while one of its attempts is still running. This holds for all policies
   * except those with their own timer or with concurrent attempts. A pipeline of such policies can chain on the
   * operation's promise instead of creating another. Default false.
   */
  readonly endsWithAttempts?: boolean;
}

/** One attempt of a call. A policy that may cancel a single attempt starts a `child`. */
export class Call implements CallContext, CancelListener {
  readonly operation: Operation<unknown>;
  readonly attempt: number;
  #parent: Call | undefined;
  #controller: AbortController | undefined;
  #listener: CancelListener | CancelListener[] | undefined;
  #cancellation: { readonly reason: unknown } | undefined;

  constructor(operation: Operation<unknown>, attempt: number, parent: Call | undefined) {
    this.operation = operation;
    this.attempt = attempt;
    this.#parent = parent;
    if (parent === undefined) return;
    if (parent.isCancelled) this.cancelled(parent.reason);
    else parent.listen(this);
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#cancellation !== undefined) this.#controller.abort(this.#cancellation.reason);
    }
    return this.#controller.signal;
  }

  get isCancelled(): boolean {
    return this.#cancellation !== undefined;
  }

  get reason(): unknown {
    return this.#cancellation?.reason;
  }

  /** Forwards the operation's result to `sink` once it settles. */
  follow(result: unknown, sink: Sink, failureIn: FailureIn | undefined): void {
    settleWith(result, sink, failureIn);
  }

  /**
   * Creates an attempt that is cancelled with this call and can also be cancelled separately. Call `end` on it when it
   * finishes.
   */
  child(attempt: number): Call {
    return new Call(this.operation, attempt, this);
  }

  /** Detaches this attempt from its parent. */
  end(): void {
    this.#parent?.ignore(this);
    this.#parent = undefined;
  }

  /** Cancels the call and notifies its listeners. Does nothing if it is already cancelled. */
  cancel(reason: unknown): void {
    if (this.#cancellation !== undefined) return;
    this.#cancellation = { reason };
    const listener = this.#listener;
    this.#listener = undefined;
    if (Array.isArray(listener)) for (const one of listener) one.cancelled(reason);
    else listener?.cancelled(reason);
    this.#controller?.abort(reason);
  }

  /** Called when the parent is cancelled. */
  cancelled(reason: unknown): void {
    this.#parent = undefined;
    this.cancel(reason);
  }

  /** Adds a cancellation listener. It never fires if the call is already cancelled, so check `isCancelled` first. */
  listen(listener: CancelListener): void {
    if (this.#listener === undefined) this.#listener = listener;
    else if (Array.isArray(this.#listener)) this.#listener.push(listener);
    else this.#listener = [this.#listener, listener];
  }

  /** Removes a listener. O(listeners): there is one per concurrent attempt and one per pending wait. */
  ignore(listener: CancelListener): void {
    if (this.#listener === listener) this.#listener = undefined;
    else if (Array.isArray(this.#listener)) {
      const at = this.#listener.indexOf(listener);
      if (at >= 0) this.#listener.splice(at, 1);
    }
  }
}

/** Forwards `result` to `sink`, synchronously if it is not a promise. */
export function settleWith(result: unknown, sink: Sink, failureIn?: FailureIn): void {
  let promise: Promise<unknown>;
  try {
    if (!isThenable(result)) return answerWith(result, sink, failureIn);
    // Wrap foreign thenables: they may call back twice, or in another async context.
    promise = result instanceof Promise ? result : Promise.resolve(result);
  } catch (error) {
    return sink.fail(error);
  }
  promise.then(
    (value) => answerWith(value, sink, failureIn),
    (error) => sink.fail(error),
  );
}

/** Passes a resolved value to `sink`, as a failure if `failureIn` classifies it as one. */
export function answerWith(value: unknown, sink: Sink, failureIn: FailureIn | undefined): void {
  if (failureIn === undefined) return sink.succeed(value);
  let failure: unknown;
  try {
    failure = failureIn(value);
  } catch (problem) {
    failure = problem;
  }
  if (failure === undefined) sink.succeed(value);
  else sink.fail(failure);
}

/** A function can be a thenable too (Promises/A+, 1.2), as RPC stubs are. */
function isThenable(value: unknown): value is PromiseLike<unknown> {
  return (
    ((typeof value === 'object' && value !== null) || typeof value === 'function') &&
    typeof (value as { then?: unknown }).then === 'function'
  );
}

/**
 * Starts `next` for a call that was queued or delayed. If a policy throws while starting, the call fails with that
 * error, as it would have without the wait.
 */
export function startLater(next: Stage, call: Call, sink: Sink): void {
  if (call.isCancelled) return sink.fail(call.reason);
  try {
    next.start(call, sink);
  } catch (error) {
    sink.fail(error);
  }
}
