import { offAbort, onAbort } from '@quorate/patterns/base';
import type { Backend, Fence } from '../../ports/backend.ts';
import { promiseOf } from '../../runtime/async/promise-of.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, leaseLost, ROLL_BACK } from '../../runtime/errors/engine-error.ts';
import { bindMethods } from './bind-methods.ts';

/** What a handle needs from the lease behind it. */
export interface Lease {
  /** Whether at least one renewal succeeded in time. */
  readonly wasRenewed?: boolean;
  release(): Promise<void>;
  /** Called instead of `release` if the lease was lost, once its holder has stopped. */
  abandon?(): void;
  checkExpiry?(): void;
  reportLossAs?(name: string): void;
  /** Called last, after a release or a loss. */
  ended(): void;
}

interface Parts<Tx> extends Fence {
  readonly backend: Backend<Tx>;
  readonly lease: Lease;
  /** Whether the lock was re-entered with the token of another handle. */
  readonly isReentrant?: boolean;
  /** The handle of this process whose lease this one shares. */
  readonly outer?: LockHandle<Tx>;
}

/**
 * An acquired lock. It can be lost at any time, and a paused process may notice that late. `signal` stops work
 * promptly, but only `guard()`, or a resource that checks `token`, prevents writes by a former holder.
 */
export class LockHandle<Tx = never> implements AsyncDisposable, Fence {
  /** The name of the lock. */
  readonly name: string;
  /**
   * The fencing token, which is greater than that of every earlier holder.
   *
   * To fence a value in the backend itself, pass the handle to `shared.backend.records.put(key, bytes, revision,
   * handle)`.
   */
  readonly token: bigint;
  readonly #parts: Parts<Tx>;
  /** `lost` lasts until the holder calls `release()`. */
  #state: 'held' | 'lost' | 'released' = 'held';
  /** Created on first use, because most work ends without reading its signal. */
  #controller: AbortController | undefined;
  /** Creates the signal's reason, once the holder has been asked to stop. */
  #stopReason: (() => unknown) | undefined;
  #ending: Promise<void> | undefined;
  #onEnded: (() => void) | undefined;

  /** @internal */
  constructor(parts: Parts<Tx>) {
    this.name = parts.name;
    this.token = parts.token;
    this.#parts = parts;
    bindMethods(this);
  }

  /**
   * Aborts with a `lease-lost` error when the lock is released, is lost or may have been lost, and with `closed` on
   * shutdown. It is a getter, so `{ ...handle }` does not copy it.
   *
   * If renewals fail, it aborts a tenth of `ttlMs` before the lease expires.
   */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#stopReason !== undefined) this.#controller.abort(this.#stopReason());
    }
    return this.#controller.signal;
  }

  /**
   * Fences a database transaction: no other process can acquire the lock until `tx` ends. Call it first in the
   * transaction. If it rejects with `lease-lost`, roll back.
   */
  async guard(tx: Tx): Promise<void> {
    const { joined, name } = this.#parts.backend;
    if (joined === undefined) {
      const message = `${name} cannot guard a database transaction: check the fencing token held.token in that database, or write through the backend's records with the handle as fence`;
      throw new EngineError('unsupported', message);
    }
    // The backend may only know that no other process has acquired the lock since.
    const hasEnded = this.#state === (this.isReentrant ? 'lost' : 'released');
    await joined.guard(tx, this.name, this.token);
    if (hasEnded) throw leaseLost(this, ROLL_BACK);
  }

  /**
   * Releases the lock. Idempotent, and not an error if the lock was lost. Rejects if the backend is unreachable; others
   * then wait until the lease expires.
   */
  release(): Promise<void> {
    const { lease } = this.#parts;
    const previous = this.#state;
    this.#state = 'released';
    if (previous === 'lost') lease.abandon?.();
    if (previous === 'held') {
      const reason = (): EngineError => new EngineError('lease-lost', `${this.name} was released by its holder`);
      this.#ending = this.#end(reason, () => lease.release());
    }
    // It is undefined only for a listener of `signal` that releases the lock while the lock is ending.
    return this.#ending ?? Promise.resolve().then(() => this.#ending);
  }

  /** Like `release()`, but ignores backend errors so that they cannot hide an error of the caller. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => {});
  }

  /** Whether the lock was re-entered with the token of another handle. @internal */
  get isReentrant(): boolean {
    return this.#parts.isReentrant === true;
  }

  /** Whether this handle is lost or released. Being asked to stop does not count. @internal */
  get hasEnded(): boolean {
    return this.#state !== 'held';
  }

  /** Whether the holder has called `release()`, even after a loss. @internal */
  get isReleased(): boolean {
    return this.#state === 'released';
  }

  /** Whether neither this handle nor an outer one has ended, whatever `signal` says. @internal */
  get isHeld(): boolean {
    return this.#state === 'held' && this.#parts.outer?.isHeld !== false;
  }

  /** A successful renewal shows that the TTL is long enough for this backend. @internal */
  get wasRenewed(): boolean {
    return this.#parts.lease.wasRenewed === true;
  }

  /** The handle that owns the lease. @internal */
  get outermost(): LockHandle<Tx> {
    return this.#parts.outer?.outermost ?? this;
  }

  /** Call this before work starts: after a pause, other callbacks may run before the expiry timer. @internal */
  checkExpiry(): void {
    this.outermost.#parts.lease.checkExpiry?.();
  }

  /** Like `checkExpiry`, and throws unless the lock is held. @internal */
  assertHeld(): void {
    this.checkExpiry();
    if (!this.isHeld) throw this.signal.reason;
  }

  /** Returns another handle on the same lease, which is asked to stop whenever this one is. @internal */
  inner(release: () => Promise<void>, isReentrant: boolean = false): LockHandle<Tx> {
    const { name, token, signal } = this;
    const stop = { handleEvent: () => inner.interrupt(signal.reason) };
    const lease = { release, ended: () => offAbort(signal, stop) };
    const { backend } = this.#parts;
    const inner: LockHandle<Tx> = new LockHandle({ name, token, backend, lease, isReentrant, outer: this });
    if (signal.aborted) stop.handleEvent();
    else onAbort(signal, stop);
    return inner;
  }

  /**
   * Call this when the handle is given to the application: a loss is then reported under `name`. Features that recover
   * from a loss themselves do not.
   *
   * @internal
   */
  reportLossAs(name: string): this {
    this.outermost.#parts.lease.reportLossAs?.(name);
    return this;
  }

  /** Sets a listener for the loss or release. `signal` cannot report that once it has aborted. @internal */
  onEnded(listener: () => void): void {
    this.#onEnded = listener;
  }

  /** Asks the holder to stop. The lock stays held. @internal */
  interrupt(reason: unknown): void {
    this.#stop(() => reason);
  }

  /** @internal */
  lose(reason: EngineError): void {
    if (this.#state !== 'held') return;
    this.#state = 'lost';
    this.#ending = this.#end(() => reason);
  }

  #stop(reason: () => unknown): void {
    if (this.#stopReason !== undefined) return;
    this.#stopReason = reason;
    this.#controller?.abort(reason());
  }

  #end(reason: () => EngineError, release?: () => Promise<void>): Promise<void> {
    const { lease } = this.#parts;
    const stop = (): Promise<void> | undefined => {
      this.#stop(reason);
      this.#onEnded?.();
      return release?.();
    };
    return promiseOf(stop).then(
      () => lease.ended(),
      (error: unknown) => {
        lease.ended();
        throw error;
      },
    );
  }
}

/** The handles with these names that the coordinator holds. */
export function handlesNamed<Tx>(context: Context<Tx>, names: readonly string[]): LockHandle<Tx>[] {
  return context.holdings.named(names) as LockHandle<Tx>[];
}
