import { promiseOf } from '../../runtime/async/promise-of.ts';
import type { Context } from '../../runtime/context.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { heldInScope, runAndRelease } from '../../runtime/process/lock-scopes.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkAbove, checkFunction } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { acquireLock } from './acquisition.ts';
import { criticalSection } from './critical-section.ts';
import type { LeaseRequest } from './lease-request.ts';
import { handlesNamed, type LockHandle } from './lock-handle.ts';
import { reenter } from './reentry.ts';
import { ttlOn } from './ttl.ts';
import { type AcquireOptions, LOCK_CALL_LENGTH, type LockAcquireOptions, withWaitLimit } from './wait-limit.ts';
import { WaitQueues } from './wait-queues.ts';

/** Options of locks and of the features built on them. */
export interface LockOptions {
  /**
   * The lease duration in milliseconds, which is how long others wait if this process crashes. The lease is renewed
   * after a third of it. Choose more than the longest process pause that you want to survive. Default 10,000, or the
   * backend's `ttlMinMs` if that is larger.
   */
  readonly ttlMs?: number;
  /**
   * Timeout for the backend's first response, in milliseconds. It does not limit the wait for a held lock, and it
   * applies to each caller in turn; use `waitMaxMs` to limit the total. Default 5,000.
   */
  readonly timeoutMs?: number;
}

/** The option that makes a lock reentrant. */
export interface TokenOption {
  /**
   * The current holder's fencing token, from this or another process. The call then enters without waiting, and
   * releasing its handle does not release the lock. The inner handle ends with the outer one. Rejects with `lease-lost`
   * if the token is not current.
   *
   * Another process notices a lost lock up to a second late.
   */
  readonly token?: bigint | undefined;
}

export type { AcquireOptions, LockAcquireOptions } from './wait-limit.ts';

/** How another feature uses a lock. */
export interface LockUse {
  /** See `AcquireRequest.mayOverlap`. */
  readonly mayOverlap?: boolean;
  /** See `AcquireRequest.isNewWork`. */
  readonly isNewWork?: boolean;
  /** False for the permits of a semaphore, which is traced as a whole. */
  readonly isTraced?: boolean;
  /** True if the application uses the lock directly, so that a loss must be reported. */
  readonly reportsLoss?: boolean;
  /** See `LeaseRequest.isStandby`. */
  readonly isStandby?: boolean;
  /** See `LeaseRequest.acquirer`. */
  readonly acquirer?: LeaseRequest['acquirer'];
}

const ACQUIRE = new Operation('lock.take');

/**
 * A distributed lock with automatic renewal and fencing tokens. Create it with `shared.lock()`.
 *
 * Do not delete a lock's row or key to free it, because the next waiter acquires it before the holder notices. Stop the
 * holder instead. A process that waits for thousands of locks sends its requests in batches, and its waiters can lose
 * their place in the queue. Raise `ttlMs` there, and set `waitMaxMs`.
 */
export class Lock<Tx = never> {
  /** The name of the lock. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #ttlMs: number;
  readonly #timeoutMs: number;
  readonly #use: LockUse;

  /** A lock under a name that the application has chosen. @internal */
  static open<Tx>(context: Context<Tx>, name: string, options?: LockOptions): Lock<Tx> {
    return new Lock(context, refuseReserved('lock', name), options, { reportsLoss: true });
  }

  /** @internal */
  constructor(context: Context<Tx>, name: string, options: LockOptions = {}, use: LockUse = {}) {
    context.backend.declareUse?.('state');
    this.#context = context;
    this.name = name;
    this.#ttlMs = ttlOn(context.backend, options.ttlMs);
    this.#timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? 5000, 0);
    this.#use = use;
  }

  /**
   * Waits for the lock. Release the returned handle when you are done.
   *
   * The waiters of one process share at most one pool connection. Where they poll, they can notice a free lock up to
   * 0.7 seconds late.
   *
   * @example
   * await using handle = await shared.lock('invoices').acquire({ waitMaxMs: 5_000 });
   */
  acquire(options: LockAcquireOptions & TokenOption = {}): Promise<LockHandle<Tx>> {
    return promiseOf(() => {
      const isOurs = (): boolean => handlesNamed(this.#context, [this.name]).some(({ isReentrant }) => !isReentrant);
      const { token } = options;
      const acquire = (signal: AbortSignal | undefined): Promise<LockHandle<Tx> | undefined> =>
        token === undefined ? this.#acquire(true, signal) : this.#reenter(token, signal);
      const wanted = { name: this.name, locks: [this.name], isOurs, isInternal: this.#use.reportsLoss !== true };
      return withWaitLimit(this.#context, options, wanted, acquire) as Promise<LockHandle<Tx>>;
    });
  }

  /**
   * Acquires the lock without waiting. Returns undefined if it is held, or awaited by another caller in this process.
   */
  async tryAcquire(options: AcquireOptions & TokenOption = {}): Promise<LockHandle<Tx> | undefined> {
    if (options.token !== undefined) return this.#reenter(options.token, options.signal);
    const { shutdown } = this.#context;
    const acquire = () => this.#acquire(false, options.signal);
    if (this.#context.state(WaitQueues).isEmpty(this.name))
      return this.#use.reportsLoss === true ? this.#context.pendingCalls.run(LOCK_CALL_LENGTH, acquire) : acquire();
    if (shutdown.closing.aborted) return shutdown.refuse();
    await shutdown.throttleRefusal();
    return undefined;
  }

  /**
   * Acquires the lock, runs `fn`, releases the lock, and returns the result of `fn`. `fn` should stop when
   * `held.signal` aborts, and fence its writes with `held.guard` or `held.token`.
   *
   * An error of `fn` is rethrown unchanged, so its `outcome` describes only the call that failed, not the earlier work.
   *
   * A nested call with the same name rejects. That is detected through the async context, so callbacks of a connection
   * that was opened under the lock count as nested. Use the client's promise API or `AsyncResource.bind`.
   */
  async run<T>(
    fn: (held: LockHandle<Tx>) => T | Promise<T>,
    options: LockAcquireOptions & TokenOption = {},
  ): Promise<T> {
    checkFunction('fn', fn);
    return runAndRelease(this.#context, await this.acquire(options), criticalSection(this.#context, fn, options));
  }

  #reenter(token: bigint, signal: AbortSignal | undefined): Promise<LockHandle<Tx>> {
    return reenter(this.#context, { name: this.name, token, ttlMs: this.#ttlMs, timeoutMs: this.#timeoutMs }, signal);
  }

  #acquire(waits: boolean, signal: AbortSignal | undefined): Promise<LockHandle<Tx> | undefined> {
    const [context, { name }] = [this.#context, this];
    const {
      mayOverlap = false,
      isStandby = false,
      isNewWork = false,
      isTraced = true,
      reportsLoss = false,
      acquirer,
    } = this.#use;
    const acquire = (): Promise<LockHandle<Tx> | undefined> => {
      refuseDeadlock(context, name);
      const request = {
        name,
        ttlMs: this.#ttlMs,
        timeoutMs: this.#timeoutMs,
        waits,
        mayOverlap,
        isStandby,
        isNewWork,
        acquirer,
        reportsLoss,
      };
      return acquireLock(context, request, signal);
    };
    if (!isTraced || !ACQUIRE.isObserved) return promiseOf(acquire);
    return ACQUIRE.trace({ engine: context.backend.name, name, waits }, () => promiseOf(acquire));
  }
}

/** Code that runs under a lock and acquires it again would wait for itself indefinitely. */
export function refuseDeadlock(context: Context<unknown>, name: string): void {
  if (heldInScope(context, (each) => each === name).length === 0) return;
  throw invalid(
    `this code already holds the lock ${name} and would deadlock: pass the handle along, or re-enter with lock.run(fn, { token: held.token })`,
  );
}
