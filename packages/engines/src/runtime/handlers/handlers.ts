/** The one place from which Quorate starts the application's background handlers. See docs/decisions/0032. */

import type { OwnContext } from '@quorate/patterns/base';
import { withoutAsyncContext } from '../process/async-context.ts';
import type { Scheduler } from '../process/event-loop.ts';
import type { StoredWork, WorkHooks } from './work-hooks.ts';

/** One run of a handler. */
export interface HandlerRun {
  /** Such as `queue`, `cron`, `outbox`, `saga` or `actor`. */
  readonly feature: string;
  readonly name: string;
  /**
   * Whether a crash may make the handler run again with the same input. A getter may return false once the handler has
   * committed its own completion, as `job.transaction()` does.
   */
  readonly isAtLeastOnce: boolean;
  /**
   * The async context that the handler sees. Timers, sockets and batches are shared, so the current one is usually that
   * of an unrelated request. Pass an `OwnContext` that was created when the application declared the handler, or
   * `none`. Pass `current` only if a chain of `await`s leads here from the application's call.
   */
  readonly asyncContext: OwnContext | 'none' | 'current';
}

/** A run that needs no promise for its end. Jobs and events use it, because there is one for each of them. */
export interface HandlerTask extends HandlerRun {
  readonly asyncContext: OwnContext;
  /** Checks that the work is still wanted, and calls the application's function through `invoke`. */
  perform(invoke: Invoke): unknown;
  /** Receive the awaited result or the error of `perform`, in `asyncContext`. They must not throw. */
  onResult(result: unknown): void;
  onError(error: unknown): void;
}

/** Describes a call for the option `around`, and is called only if that is set. */
export type Describe = () => StoredWork;

/**
 * Calls the application's function, inside the option `around`. It may call it again, so `call` must build its own
 * arguments.
 *
 * @param describe Undefined only for a handler of Quorate's own, or if `call` uses `WorkHooks.around` itself.
 */
export type Invoke = <T>(describe: Describe | undefined, call: () => T) => T | Promise<Awaited<T>>;

/** Surrounds every call of a handler, and settles like the call whose outcome counts. */
export type HandlerWrapper = (call: () => Promise<unknown>, run: HandlerRun) => Promise<unknown>;

/** Background work has no callers that await it. */
const NO_CALLERS: readonly never[] = [];

export class Handlers {
  /** For `quorate/testing`, which repeats handlers and waits for them. */
  wrapper: HandlerWrapper | undefined;
  readonly #scheduler: Scheduler;
  readonly #invoke: Invoke;
  readonly #hasAround: boolean;

  constructor(scheduler: Scheduler, hooks: WorkHooks) {
    this.#scheduler = scheduler;
    this.#hasAround = hooks.hasAround;
    this.#invoke = hooks.hasAround
      ? (describe, call) => (describe === undefined ? call() : hooks.around(describe(), call))
      : (_describe, call) => call();
  }

  /** Whether `invoke` does more than call its function. If it does not, a task may skip it. */
  get isWrapped(): boolean {
    return this.#hasAround || this.wrapper !== undefined;
  }

  /**
   * Starts `attempt` in the run's async context, after yielding if earlier handlers have used up this event-loop
   * iteration. `attempt` checks that the work is still wanted, and calls the application's function through `invoke`.
   * Without a wait or an `OwnContext`, all of this is synchronous.
   */
  run<T>(run: HandlerRun, attempt: (invoke: Invoke) => T): T | Promise<Awaited<T>> {
    const { asyncContext } = run;
    const invoke = this.#invokerOf(run);
    const start = (): T => (asyncContext === 'none' ? withoutAsyncContext(attempt, invoke) : attempt(invoke));
    if (typeof asyncContext === 'string') return this.#scheduler.run(start, NO_CALLERS);
    return asyncContext.run(() => this.#scheduler.run(start, NO_CALLERS)) as Promise<Awaited<T>>;
  }

  /** Like `run`, but reports the end to `task`, and never synchronously. */
  start(task: HandlerTask): void {
    // Bound functions allocate half as much as closures.
    task.asyncContext.start(this.#schedule.bind(this, task), task.onResult.bind(task), task.onError.bind(task));
  }

  #schedule(task: HandlerTask): unknown {
    return this.#scheduler.run(task.perform.bind(task, this.#invokerOf(task)), NO_CALLERS);
  }

  #invokerOf(run: HandlerRun): Invoke {
    return this.wrapper === undefined ? this.#invoke : this.#wrapped(this.wrapper, run);
  }

  #wrapped(wrapper: HandlerWrapper, run: HandlerRun): Invoke {
    return <T>(describe: Describe | undefined, call: () => T) =>
      wrapper(async () => this.#invoke(describe, call), run) as Promise<Awaited<T>>;
  }
}
