import { offAbort, onAbort } from '@quorate/patterns/base';
import { EngineError, leaseLost, ROLL_BACK } from '../../runtime/errors/engine-error.ts';
import type { Backend, Fence } from '../../ports/backend.ts';
import { bindMethods } from './bound.ts';

interface Parts<Tx> {
  readonly name: string;
  readonly token: bigint;
  readonly engine: Backend<Tx>;
  /** It was entered by the token of another hold. */
  readonly isGuest?: boolean;
  /** The hold of this process whose lease it uses. */
  readonly outer?: LockHandle<Tx>;
  end(): Promise<void>;
  /** In place of `end`: it was lost, and now its holder has stopped. */
  abandon?(): void;
  readClock?(): void;
  wasRenewed?(): boolean;
  leave(): void;
}

/**
 * An acquired lock. It can be lost at any time, and a paused process may notice that late. `signal` stops work
 * promptly, but only `guard()`, or a resource that checks `token`, prevents writes by a former holder.
 */
export class LockHandle<Tx = never> implements AsyncDisposable, Fence {
  /** The name of the lock. */
  readonly name: string;
  /** The fencing token, which is greater than that of every earlier holder. */
  readonly token: bigint;
  readonly #parts: Parts<Tx>;
  /** Made when somebody looks: most work ends before it would have to be stopped. */
  #controller: AbortController | undefined;
  /** Why the holder is to stop, once it is. */
  #why: (() => unknown) | undefined;
  #ending: Promise<void> | undefined;
  /** Before anybody is told so. */
  #hasEnded = false;
  /** Until its holder has released it. */
  #isLost = false;
  #onOver: (() => void) | undefined;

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
   */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#why !== undefined) this.#controller.abort(this.#why());
    }
    return this.#controller.signal;
  }

  /**
   * Fences a database transaction: no other process can acquire the lock until `tx` ends. Call it first in the
   * transaction. If it rejects with `lease-lost`, roll back.
   */
  async guard(tx: Tx): Promise<void> {
    const { joined, name } = this.#parts.engine;
    if (joined === undefined) {
      const message = `${name} cannot guard a database transaction: check the fencing token held.token in that database, or write through the backend's records with the handle as fence`;
      throw new EngineError('unsupported', message);
    }
    // An engine may know only that nobody has had it since.
    const hasEnded = this.isGuest ? this.#isLost : this.isReleased;
    await joined.guard(tx, this.name, this.token);
    if (hasEnded) throw leaseLost(this, ROLL_BACK);
  }

  /**
   * Releases the lock. Idempotent, and not an error if the lock was lost. Rejects if the backend is unreachable; others
   * then wait until the lease expires.
   */
  release(): Promise<void> {
    const why = (): EngineError => new EngineError('lease-lost', `${this.name} was released by its holder`);
    if (this.#isLost) this.#parts.abandon?.();
    this.#isLost = false;
    this.#ending ??= this.#end(why, () => this.#parts.end());
    return this.#ending;
  }

  /** Like `release()`, but ignores backend errors so that they cannot hide an error of the caller. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => {});
  }

  /** It was entered by the token of another hold. @internal */
  get isGuest(): boolean {
    return this.#parts.isGuest === true;
  }

  /** Lost or released, which is more than having been asked to stop. @internal */
  get isOver(): boolean {
    return this.#ending !== undefined;
  }

  /** By its holder, whether or not it was lost before. @internal */
  get isReleased(): boolean {
    return this.isOver && !this.#isLost;
  }

  /** Neither lost nor released, whatever its signal says. @internal */
  get isHad(): boolean {
    return !this.#hasEnded && this.#parts.outer?.isHad !== false;
  }

  /** So its lease is long enough for this engine. @internal */
  get wasRenewed(): boolean {
    return this.#parts.wasRenewed?.() === true;
  }

  /** Before work begins: after a pause of the process, other callbacks may come before the timer that tells of a loss. @internal */
  readClock(): void {
    this.outermost.#parts.readClock?.();
  }

  /** The same, and throws unless it is had. @internal */
  checkHad(): void {
    this.readClock();
    if (!this.isHad) throw this.signal.reason;
  }

  /** The one that has the lease. @internal */
  get outermost(): LockHandle<Tx> {
    return this.#parts.outer?.outermost ?? this;
  }

  /** Another hold of the same lease, which is asked to stop with this one. @internal */
  inner(own: Pick<Parts<Tx>, 'isGuest' | 'end'>): LockHandle<Tx> {
    const { name, token, signal } = this;
    const stop = { handleEvent: () => inner.interrupt(signal.reason) };
    const leave = (): void => offAbort(signal, stop);
    const inner: LockHandle<Tx> = new LockHandle({
      name,
      token,
      engine: this.#parts.engine,
      outer: this,
      leave,
      ...own,
    });
    if (signal.aborted) stop.handleEvent();
    else onAbort(signal, stop);
    return inner;
  }

  /** For the one who holds it, whose `signal` says nothing more once it has been asked to stop. @internal */
  whenOver(listener: () => void): void {
    this.#onOver = listener;
  }

  /** Asks the holder to stop, while it still has the lock. @internal */
  interrupt(reason: unknown): void {
    this.#stop(() => reason);
  }

  /** @internal */
  lose(reason: EngineError): void {
    if (this.#ending === undefined) this.#isLost = true;
    this.#ending ??= this.#end(
      () => reason,
      () => Promise.resolve(),
    );
  }

  #stop(why: () => unknown): void {
    if (this.#why !== undefined) return;
    this.#why = why;
    this.#controller?.abort(why());
  }

  async #end(why: () => EngineError, give: () => Promise<void>): Promise<void> {
    this.#hasEnded = true;
    this.#stop(why);
    this.#onOver?.();
    try {
      await give();
    } finally {
      this.#parts.leave();
    }
  }
}
