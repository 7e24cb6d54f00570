/**
 * Runs a transaction's function until an attempt commits.
 *
 * The function runs again only if the previous attempt certainly had no effect. Contention is handled in three stages.
 * An attempt that loses waits in the local queue of the keys that it updates. If it keeps losing, it also reserves what
 * it reads, and it waits a random time, which separates it from rivals in other processes.
 */

import type { RandomStream } from '@quorate/env';
import { after, sleepUnlessAborted } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { Backoff } from '@quorate/patterns/resilience';
import { abortError } from '../errors.ts';
import { KvError, type KvStore } from '../store.ts';
import type { KvEnv } from '../time.ts';
import { Attempt } from './attempt.ts';
import type { KeyLocks, LockRequest } from './key-locks.ts';
import type { Reservation, Reservations } from './reservations.ts';
import { KvTransaction } from './transaction.ts';

/** The number of conflicts from which an attempt backs off and reserves its reads. */
const PERSISTENT_CONFLICTS = 3;
/** The cap is low, because a long delay would hand a hot key to the process that has just won it. */
const CONFLICT_DELAY = { baseMs: 1, capMs: 16 };
const ERROR_DELAY = { baseMs: 20, capMs: 1000 };

/** What the transactions of one `Kv` share. */
export interface TransactionContext {
  readonly env: KvEnv;
  readonly random: RandomStream;
  readonly locks: KeyLocks;
  readonly reservations: Reservations;
  /** Returns the store, or throws `closed`. */
  store(): KvStore;
}

type AttemptResult<T> =
  | { readonly kind: 'committed'; readonly value: T }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'transient-error'; readonly error: KvError };

export class TransactionRun<T> {
  readonly #context: TransactionContext;
  readonly #work: (tx: KvTransaction) => T | Promise<T>;
  readonly #signal: AbortSignal | undefined;
  #attempt: Attempt | undefined;
  #locks: LockRequest[] = [];
  #reservation: Reservation | undefined;
  #conflicts = 0;
  #errors = 0;
  #lastError: KvError | undefined;
  /** Set by a timeout or an abort. It takes effect at the next step that can be interrupted. */
  #interruption: KvError | undefined;
  #rejectWait: ((error: KvError) => void) | undefined;

  constructor(
    context: TransactionContext,
    work: (tx: KvTransaction) => T | Promise<T>,
    signal: AbortSignal | undefined,
  ) {
    this.#context = context;
    this.#work = work;
    this.#signal = signal;
  }

  async run(timeoutMs: number): Promise<T> {
    if (this.#signal?.aborted) throw abortError(this.#signal);
    const timer = after(this.#context.env, timeoutMs, () => this.#interrupt(this.#timeoutError(timeoutMs)));
    onAbort(this.#signal, this);
    try {
      for (;;) {
        const result = await this.#runAttempt();
        if (result.kind === 'committed') return result.value;
        this.#endAttempt();
        await (result.kind === 'conflict' ? this.#afterConflict(this.#attempt!) : this.#afterError(result.error));
      }
    } finally {
      timer[Symbol.dispose]();
      offAbort(this.#signal, this);
      this.#endAttempt();
      this.#releaseLocks();
    }
  }

  /** Called when the signal aborts. */
  handleEvent(): void {
    this.#interrupt(abortError(this.#signal!));
  }

  async #runAttempt(): Promise<AttemptResult<T>> {
    const { env, reservations } = this.#context;
    const attempt = new Attempt(this.#context.store().snapshot());
    this.#attempt = attempt;
    try {
      const value = await this.#interruptibly(() => this.#work(new KvTransaction(attempt, env.clock)));
      // A transaction without writes takes effect at its snapshot, so there is nothing to validate.
      if (!attempt.hasWrites) return { kind: 'committed', value };
      if (!this.#tryLock(attempt.updatedKeys())) return { kind: 'conflict' };
      if (!reservations.isEmpty)
        await this.#interruptibly(() => reservations.waitFor(attempt.writtenKeys(), this.#reservation));
      const { kind } = await attempt.commit({ signal: this.#signal });
      return kind === 'committed' ? { kind, value } : { kind: 'conflict' };
    } catch (error) {
      if (attempt.storeErrors.includes(error) && allowsRetry(error)) return { kind: 'transient-error', error };
      throw error;
    }
  }

  async #afterConflict(failed: Attempt): Promise<void> {
    const { locks, reservations } = this.#context;
    this.#conflicts += 1;
    const keys = failed.updatedKeys();
    if (!this.#tryLock(keys)) {
      this.#releaseLocks();
      await this.#interruptibly(() => new Promise<void>((granted) => this.#locks.push(locks.acquire(keys, granted))));
    }
    if (this.#conflicts < PERSISTENT_CONFLICTS) return;
    this.#reservation = reservations.reserve(failed.readSpans());
    await this.#backOff(new Backoff(CONFLICT_DELAY), this.#conflicts - PERSISTENT_CONFLICTS + 1);
  }

  #afterError(error: KvError): Promise<void> {
    this.#errors += 1;
    this.#lastError = error;
    return this.#backOff(new Backoff(ERROR_DELAY), this.#errors);
  }

  #backOff(backoff: Backoff, failures: number): Promise<void> {
    const { env, random } = this.#context;
    return this.#interruptibly(() =>
      sleepUnlessAborted(
        env,
        backoff.delayMs(failures, 0, () => random.float()),
        this.#signal,
      ),
    );
  }

  /** Locks those of `keys` that this transaction does not hold yet, if that needs no waiting. */
  #tryLock(keys: readonly string[]): boolean {
    const held = this.#locks.length === 0 ? undefined : new Set(this.#locks.flatMap((request) => request.keys));
    const request = this.#context.locks.tryAcquire(held === undefined ? keys : keys.filter((key) => !held.has(key)));
    if (request !== undefined) this.#locks.push(request);
    return request !== undefined;
  }

  #releaseLocks(): void {
    for (const request of this.#locks) this.#context.locks.release(request);
    this.#locks = [];
  }

  #endAttempt(): void {
    this.#attempt?.close();
    this.#reservation?.release();
    this.#reservation = undefined;
  }

  #interruptibly<R>(step: () => R | Promise<R>): Promise<R> {
    return new Promise((resolve, reject) => {
      if (this.#interruption !== undefined) throw this.#interruption;
      this.#rejectWait = reject;
      Promise.resolve(step()).then(resolve, reject);
    });
  }

  #interrupt(error: KvError): void {
    this.#interruption ??= error;
    this.#rejectWait?.(error);
  }

  #timeoutError(timeoutMs: number): KvError {
    const [cause, details] = [this.#lastError, { retryable: true, cause: this.#lastError }];
    const message = `the transaction did not commit within ${timeoutMs} ms`;
    if (cause !== undefined) return new KvError('timed-out', `${message}: ${cause.message}`, details);
    if (this.#conflicts === 0) return new KvError('timed-out', message, details);
    return new KvError('conflict', `${message}, and conflicted with other writes ${this.#conflicts} times`, details);
  }
}

const allowsRetry = (error: unknown): error is KvError =>
  error instanceof KvError && error.outcome === 'not-applied' && (error.retryable || error.code === 'snapshot-expired');
