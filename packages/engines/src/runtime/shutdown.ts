import { isCausedByClose } from './errors/classify.ts';
import { EngineError } from './errors/engine-error.ts';
import { Holdings } from './holdings.ts';
import { nextIteration } from './process/next-iteration.ts';
import type { Drain, LeaveQueue, Sigint, Sigterm } from './process/signals.ts';

/** Every hundredth immediate refusal yields to the event loop. */
const REFUSALS_PER_ITERATION = 100;

/**
 * The life cycle of a coordinator. The phases follow each other in this order:
 *
 * - `open`
 * - `draining`: `close()` was called, and its grace periods run. No job starts, and everything else works.
 * - `closing`: waiting calls are rejected and holders are asked to stop.
 * - `closed`: the time for stopping is over, and locks have been released.
 */
export type Phase = 'open' | 'draining' | 'closing' | 'closed';

export class Shutdown {
  readonly holdings: Holdings;
  #phase: Phase = 'open';
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  readonly #cleanups = new Set<Promise<unknown>>();
  readonly #drains = new Set<Drain>();
  #drained: Promise<unknown> | undefined;
  readonly #sigterm: Sigterm | undefined;
  readonly #sigint: Sigint | undefined;
  readonly #isRealTime: boolean;
  #refusals = 0;

  /** @param sigterm Undefined if this coordinator does not handle signals. */
  constructor(isRealTime: boolean, sigterm: Sigterm | undefined, sigint?: Sigint) {
    this.#isRealTime = isRealTime;
    this.#sigterm = sigterm;
    this.#sigint = sigint;
    this.holdings = new Holdings(
      sigterm && ((isHolding) => (isHolding ? sigterm.addHolder(this.stop) : sigterm.removeHolder(this.stop))),
    );
    sigterm?.coordinatorCreated();
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Aborts with a `closed` error when the phase `closing` begins. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborts with the same error when the phase `closed` begins. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** Settles when the tasks of `beforeStop` have ended. Undefined if none has been started. */
  get drained(): Promise<unknown> | undefined {
    return this.#drained;
  }

  drain(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'draining';
    if (this.#drains.size > 0) this.#drained = Promise.allSettled([...this.#drains].map((drain) => drain()));
  }

  /**
   * Runs a task on `close()` and on SIGTERM, while locks are still held and everything works. The task must limit its
   * own duration, and may be called more than once. Dispose of the result to remove it.
   */
  beforeStop(drain: Drain): Disposable {
    this.#drains.add(drain);
    this.#sigterm?.addDrain(drain);
    return {
      [Symbol.dispose]: () => {
        this.#drains.delete(drain);
        this.#sigterm?.removeDrain(drain);
      },
    };
  }

  /** Runs a task on SIGINT, before the process ends. It must be brief. Dispose of the result to remove it. */
  onInterrupt(drain: Drain): Disposable {
    this.#sigint?.addDrain(drain);
    return { [Symbol.dispose]: () => this.#sigint?.removeDrain(drain) };
  }

  /** Rejects waiting and future calls, and asks holders to stop. */
  readonly stop = (): void => {
    if (this.#phase !== 'closed') this.#phase = 'closing';
    const reason = new EngineError('closed', 'the coordinator is closing or has been closed');
    this.#closing.abort(reason);
    for (const holding of this.holdings) holding.interrupt(reason);
  };

  finish(): void {
    this.#phase = 'closed';
    for (const drain of this.#drains) this.#sigterm?.removeDrain(drain);
    this.#closed.abort(this.closing.reason);
  }

  /**
   * Await this before refusing a call without contacting the backend. A loop that retries immediately would otherwise
   * never yield, so holders could not release and timers could not end the process.
   */
  async throttleRefusal(): Promise<void> {
    if (++this.#refusals % REFUSALS_PER_ITERATION === 0 && this.#isRealTime) await nextIteration();
  }

  /** Rejects a call that arrives after `close()`. */
  async refuse(): Promise<never> {
    await this.throttleRefusal();
    throw this.closing.reason;
  }

  /** Makes `close()` wait briefly for a cleanup, such as leaving a wait queue. If that fails, the entry expires. */
  track<T>(cleanup: Promise<T>): Promise<T> {
    const remove = (): void => void this.#cleanups.delete(cleanup);
    this.#cleanups.add(cleanup);
    cleanup.then(remove, remove);
    return cleanup;
  }

  /** Resolves when the cleanups that are tracked now have settled. */
  cleanedUp(): Promise<unknown> {
    return Promise.allSettled(this.#cleanups);
  }

  /** Calls `leave` on SIGTERM, and delays the exit until the returned function is called. */
  whileQueued(leave: LeaveQueue): () => void {
    return this.#sigterm?.addWaiter(leave) ?? (() => {});
  }
}

/**
 * Marks a rejection caused by `close()` as handled. Callers often do not await long-running calls such as `relay()`,
 * and an orderly shutdown must not end their process with an unhandled rejection. Other errors still do.
 */
export function quietWhenClosed<T>(promise: Promise<T>): Promise<T> {
  const result = new Promise<T>((resolve, reject) => {
    promise.then(resolve, (error: unknown) => {
      if (isCausedByClose(error)) result.catch(() => {});
      reject(error);
    });
  });
  return result;
}
