import { type EngineEnv, withTimeout } from './async/time.ts';
import { isCausedByClose } from './errors/classify.ts';
import { EngineError } from './errors/engine-error.ts';
import { Holdings } from './holdings.ts';
import type { Grace, Participant, Pending } from './participant.ts';
import { nextIteration } from './process/next-iteration.ts';
import { isProcessEnv } from './process/real-env.ts';
import type { Drain, LeaveQueue, Sigint, Sigterm } from './process/signals.ts';

/** Every hundredth immediate refusal yields to the event loop. */
const REFUSALS_PER_ITERATION = 100;
/** How long `close` waits for waiters to leave the backend's queues, and for pending releases. */
const CLEANUP_MS = 1000;
/** How long `close` waits for locks to be released, whatever their own `timeoutMs`. */
const RELEASING_MS = 5000;

type Graces = { readonly [grace in Grace]?: number };

/**
 * The life cycle of a coordinator. The phases follow each other in this order:
 *
 * - `open`
 * - `draining`: `close()` was called, and its grace periods run. No background work is taken, and every call works.
 * - `closing`: waiting calls are rejected and holders are asked to stop.
 * - `closed`: the time for stopping is over, and locks have been released.
 */
export type Phase = 'open' | 'draining' | 'closing' | 'closed';

/** The one shutdown sequence, for `close()` and for an unhandled SIGTERM. Features take part through `join`. */
export class Shutdown {
  readonly holdings: Holdings;
  #phase: Phase = 'open';
  readonly #env: EngineEnv;
  readonly #draining = new AbortController();
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  readonly #cleanups = new Set<Promise<unknown>>();
  readonly #participants = new Set<Participant>();
  /** The waits of step 2, which later calls of `close` share. */
  readonly #waits = new Map<Grace | Participant, Promise<unknown>>();
  #drained: Promise<unknown> | undefined;
  readonly #sigterm: Sigterm | undefined;
  readonly #sigint: Sigint | undefined;
  #refusals = 0;

  /** @param sigterm Undefined if this coordinator does not handle signals. */
  constructor(env: EngineEnv, sigterm?: Sigterm, sigint?: Sigint) {
    this.#env = env;
    this.#sigterm = sigterm;
    this.#sigint = sigint;
    this.holdings = new Holdings(
      sigterm && ((isHolding) => (isHolding ? sigterm.addHolder(this.stop) : sigterm.removeHolder(this.stop))),
    );
    this.#participants.add({ stopping: this.holdings });
    sigterm?.coordinatorCreated();
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Aborts with a `closed` error when the phase `open` ends. */
  get draining(): AbortSignal {
    return this.#draining.signal;
  }

  /** Aborts with a `closed` error when the phase `closing` begins. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborts with the same error when the phase `closed` begins. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** Settles when steps 2 and 3 have ended. Undefined if they have had nothing to wait for. */
  get drained(): Promise<unknown> | undefined {
    return this.#drained;
  }

  /** Adds a feature to the sequence. Dispose of the result to remove it. */
  join(participant: Participant): Disposable {
    this.#participants.add(participant);
    if (this.#phase !== 'open') participant.drain?.();
    if (delaysExit(participant) && this.#phase !== 'closed') this.#sigterm?.addDrain(this.#drainOnSignal);
    return {
      [Symbol.dispose]: () => {
        this.#participants.delete(participant);
        if (![...this.#participants].some(delaysExit)) this.#sigterm?.removeDrain(this.#drainOnSignal);
      },
    };
  }

  /** Step 1 alone, for a framework that has work of its own to finish before it calls `close`. */
  stopTakingWork(): void {
    if (this.#phase !== 'open') return;
    this.#phase = 'draining';
    this.#draining.abort(closedError());
    for (const participant of [...this.#participants]) participant.drain?.();
  }

  /** Step 1, and step 2 for jobs. A later `close` does not wait for them again. */
  async finishJobs(jobsMs: number): Promise<void> {
    this.stopTakingWork();
    this.#beginGrace('jobsMs', jobsMs);
    await Promise.allSettled([this.#waits.get('jobsMs')]);
  }

  /** Runs the sequence. Without anything to wait for in steps 2 and 3, `closing` aborts within this call. */
  async close(timeoutMs: number, graces: Graces): Promise<void> {
    this.#drain(graces);
    if (this.#drained !== undefined) await this.#drained;
    this.stop();
    const stopped = this.#stopped();
    if (stopped !== undefined) await withTimeout(this.#env, timeoutMs, 'closing', () => stopped).catch(() => {});
    await this.#release();
    this.#phase = 'closed';
    this.#sigterm?.removeDrain(this.#drainOnSignal);
    this.#closed.abort(this.closing.reason);
  }

  readonly #drainOnSignal: Drain = async () => {
    this.#drain({});
    await this.#drained;
  };

  /** Steps 1 to 3. */
  #drain(graces: Graces): void {
    this.stopTakingWork();
    const waits = this.#waits;
    for (const each of this.#participants)
      if (each.finish !== undefined && !waits.has(each)) waits.set(each, each.finish());
    for (const [grace, ms] of Object.entries(graces) as [Grace, number][]) this.#beginGrace(grace, ms);
    if (waits.size === 0 && ![...this.#participants].some(delaysExit)) return;
    this.#drained = this.#handOver();
  }

  #beginGrace(grace: Grace, ms: number): void {
    const finished = (): Promise<void> => this.#emptied(({ running }) => running?.[grace]);
    if (ms > 0 && !this.#waits.has(grace)) this.#waits.set(grace, withTimeout(this.#env, ms, grace, finished));
  }

  async #handOver(): Promise<void> {
    // A second call of `close` may add a grace period meanwhile.
    for (let awaited = 0; awaited < this.#waits.size;)
      awaited = (await Promise.allSettled(this.#waits.values())).length;
    await Promise.allSettled([...this.#participants].map((each) => each.handOver?.()));
  }

  /** Step 4. Returns undefined if nothing is running, so that no timer is needed. */
  #stopped(): Promise<unknown> | undefined {
    const flush = (): Promise<unknown> | undefined => this.#all((each) => each.flush?.());
    const stopping = ({ stopping }: Participant): Pending | undefined => stopping;
    return this.#busy(stopping).length === 0 ? flush() : this.#emptied(stopping).then(flush);
  }

  /** Step 5. */
  async #release(): Promise<void> {
    const env = this.#env;
    // The process may exit right after this, and an abandoned queue position would block later waiters for a TTL.
    const cleanedUp = withTimeout(env, CLEANUP_MS, 'leaving', () => Promise.allSettled(this.#cleanups));
    const release = async (): Promise<void> => {
      await Promise.allSettled([cleanedUp, ...[...this.holdings].map((held) => held.release())]);
      const pending = this.#all((each) => each.release?.());
      if (pending !== undefined) await withTimeout(env, CLEANUP_MS, 'releasing', () => pending);
    };
    await Promise.allSettled([cleanedUp, withTimeout(env, RELEASING_MS, 'releasing', release)]);
  }

  #all(step: (participant: Participant) => Promise<unknown> | undefined): Promise<unknown> | undefined {
    const pending = [...this.#participants].flatMap((each) => step(each) ?? []);
    return pending.length === 0 ? undefined : Promise.allSettled(pending);
  }

  #busy(workOf: (participant: Participant) => Pending | undefined): Pending[] {
    return [...this.#participants].flatMap((each) => workOf(each) ?? []).filter(({ size }) => size > 0);
  }

  /** One feature's work may start another's, so all must be idle at the same moment. */
  async #emptied(workOf: (participant: Participant) => Pending | undefined): Promise<void> {
    for (let busy = this.#busy(workOf); busy.length > 0; busy = this.#busy(workOf))
      await Promise.all(busy.map((each) => each.emptied()));
  }

  /** Runs a task on SIGINT, before the process ends. It must be brief. Dispose of the result to remove it. */
  onInterrupt(drain: Drain): Disposable {
    this.#sigint?.addDrain(drain);
    return { [Symbol.dispose]: () => this.#sigint?.removeDrain(drain) };
  }

  /** Rejects waiting and future calls, and asks holders to stop. */
  readonly stop = (): void => {
    if (this.#phase !== 'closed') this.#phase = 'closing';
    const reason = closedError();
    this.#closing.abort(reason);
    for (const holding of this.holdings) holding.interrupt(reason);
    this.#draining.abort(reason);
  };

  /**
   * Await this before refusing a call without contacting the backend. A loop that retries immediately would otherwise
   * never yield, so holders could not release and timers could not end the process.
   */
  async throttleRefusal(): Promise<void> {
    if (++this.#refusals % REFUSALS_PER_ITERATION === 0 && isProcessEnv(this.#env)) await nextIteration();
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

  /** Calls `leave` on SIGTERM, and delays the exit until the returned function is called. */
  whileQueued(leave: LeaveQueue): () => void {
    return this.#sigterm?.addWaiter(leave) ?? (() => {});
  }
}

const closedError = (): EngineError => new EngineError('closed', 'the coordinator is closing or has been closed');

const delaysExit = ({ finish, handOver }: Participant): boolean => (finish ?? handOver) !== undefined;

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
