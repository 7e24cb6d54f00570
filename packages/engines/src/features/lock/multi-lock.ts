import { offAbort, onAbort } from '@quorate/patterns/base';
import { settleAll } from '../../runtime/async/settled.ts';
import type { Context } from '../../runtime/context.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { awaitUnderLock } from '../../runtime/handlers/outcome.ts';
import { runWithin } from '../../runtime/process/lock-scopes.ts';
import { checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { bindMethods } from './bind-methods.ts';
import { criticalSection } from './critical-section.ts';
import { Lock, type LockOptions, refuseDeadlock } from './lock.ts';
import type { LockHandle } from './lock-handle.ts';
import {
  checkLosses,
  type LockAcquireOptions,
  releaseAfterError,
  withPromptCancel,
  withWaitLimit,
} from './wait-limit.ts';

/** The acquired locks of a {@link MultiLock}. */
export class MultiLockHandle<Tx = never> implements AsyncDisposable {
  /** One handle per name, each with its own fencing token. */
  readonly each: readonly LockHandle<Tx>[];
  readonly #controller = new AbortController();

  /** @internal */
  constructor(each: readonly LockHandle<Tx>[]) {
    this.each = each;
    bindMethods(this);
    const lose = { handleEvent: (): void => this.#end(lose) };
    for (const { signal } of each) onAbort(signal, lose);
    if (each.some(({ signal }) => signal.aborted)) this.#end(lose);
  }

  #end(lose: { handleEvent(): void }): void {
    for (const { signal } of this.each) offAbort(signal, lose);
    this.#controller.abort(this.each.find(({ signal }) => signal.aborted)?.signal.reason);
  }

  /** Aborts as soon as any of the locks is lost or released. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** @internal */
  assertHeld(): void {
    for (const held of this.each) held.assertHeld();
  }

  /** Fences a database transaction with all the locks. See {@link LockHandle.guard}. */
  async guard(tx: Tx): Promise<void> {
    for (const held of this.each) await held.guard(tx);
  }

  /** Releases all the locks. Idempotent. */
  async release(): Promise<void> {
    const ended = await settleAll(this.each.map((held) => held.release()));
    for (const end of ended) if (end.status === 'rejected') throw end.reason;
  }

  /** Like `release()`, but ignores backend errors so that they cannot hide an error of the caller. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => {});
  }
}

/**
 * A lock on several names. They are always acquired in sorted order, which prevents deadlocks. Create it with
 * `shared.lockAll()`.
 *
 * While it waits for one name, it holds the earlier ones.
 */
export class MultiLock<Tx = never> {
  /** The names, sorted and without duplicates. */
  readonly names: readonly string[];
  readonly #context: Context<Tx>;
  readonly #locks: readonly Lock<Tx>[];

  /** @internal */
  constructor(context: Context<Tx>, names: readonly string[], options?: LockOptions) {
    if (!Array.isArray(names) || names.length === 0)
      throw invalid(`names must be a non-empty array, not ${Array.isArray(names) ? 'an empty one' : shown(names)}`);
    this.names = [...new Set(Array.from(names, (name) => refuseReserved('lock', checkName(name))))].sort();
    this.#context = context;
    this.#locks = this.names.map((name) => new Lock(context, name, options));
  }

  /** Waits until all the locks are acquired. Release the returned handle when you are done. */
  async acquire(options: LockAcquireOptions = {}): Promise<MultiLockHandle<Tx>> {
    const { holdings } = this.#context;
    // Check all names before waiting for the first: its holder may be waiting for one that this code holds.
    for (const name of this.names) refuseDeadlock(this.#context, name);
    // Only locks that were held before this call can be the reason why it times out.
    const others = options.waitMaxMs === undefined ? [] : holdings.named(this.names);
    const isOurs = (): boolean => others.some((held) => holdings.has(held));
    const wanted = { name: this.names.join(', '), locks: this.names, isOurs };
    return withWaitLimit(this.#context, options, wanted, (signal) =>
      withPromptCancel(this.#context, signal, this.#acquire(signal)),
    );
  }

  async #acquire(signal: AbortSignal | undefined): Promise<MultiLockHandle<Tx>> {
    for (let losses = 0; ; losses++) {
      checkLosses(this.names.join(', '), losses);
      const taken: LockHandle<Tx>[] = [];
      try {
        for (const lock of this.#locks) taken.push(await lock.acquire({ signal }));
      } catch (error) {
        throw await releaseAfterError(new MultiLockHandle(taken), error, signal);
      }
      const handles = new MultiLockHandle(taken);
      // One lock may have been lost during the wait for another.
      for (const held of taken) held.checkExpiry();
      if (!handles.signal.aborted) {
        for (const held of taken) held.reportLossAs(held.name);
        return handles;
      }
      if (taken.some((held) => held.wasRenewed)) losses = 0;
      await handles[Symbol.asyncDispose]();
    }
  }

  /** Acquires all the locks, runs `fn`, releases them, and returns the result of `fn`. */
  async run<T>(fn: (held: MultiLockHandle<Tx>) => T | Promise<T>, options: LockAcquireOptions = {}): Promise<T> {
    checkFunction('fn', fn);
    const handles = await this.acquire(options);
    const within = handles.each.reduce<() => Promise<T>>(
      (inner, held) => () => runWithin(this.#context, held, inner),
      () => criticalSection(this.#context, fn, options)(handles),
    );
    try {
      return await awaitUnderLock(await within());
    } finally {
      await handles[Symbol.asyncDispose]();
    }
  }
}
