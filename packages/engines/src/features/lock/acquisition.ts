/** Takes one caller from the local wait queue to a `LockHandle`, and cleans up if the caller cancels on the way. */

import { after } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import { RESOLVED } from '../../runtime/async/promise-of.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { listsTasks, ProcessDirectory } from '../../runtime/process-directory.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { LeaseDriver } from './lease-driver.ts';
import type { LeaseEvents, LeaseRequest } from './lease-request.ts';
import { type Lease, LockHandle } from './lock-handle.ts';
import { LostLocks } from './lost-locks.ts';
import { TTL_MS } from './ttl.ts';
import { WaitQueues } from './wait-queues.ts';

const HOLD = new Operation('lock.hold');
/** A holder is listed at its first renewal, or after this time if a long TTL puts that off. */
const LIST_AFTER_MS = TTL_MS / 3;

export interface LockRequest extends Omit<LeaseRequest, 'yields'> {
  /** True if the application uses the lock directly, so that a loss must be reported. */
  readonly reportsLoss: boolean;
}

/** Resolves with undefined if another process holds the lock and `request.waits` is false. */
export function acquireLock<Tx>(
  context: Context<Tx>,
  request: LockRequest,
  signal: AbortSignal | undefined,
): Promise<LockHandle<Tx> | undefined> {
  return new Promise((resolve, reject) => {
    const start = (): void => {
      try {
        new Acquisition(context, request, signal, { resolve, reject }).start();
      } catch (error) {
        context.state(WaitQueues).leave(request.name);
        reject(error);
      }
    };
    context.state(WaitQueues).enter(request.name, signal).then(start, reject);
  });
}

interface Caller<Tx> {
  resolve(handle: LockHandle<Tx> | undefined): void;
  reject(error: unknown): void;
}

type State<Tx> =
  | { readonly kind: 'acquiring' }
  /** `cleanup` removes the lease or queue position that the backend may have for this caller. */
  | { readonly kind: 'cancelled'; readonly cleanup: Promise<unknown> }
  | { readonly kind: 'acquired'; readonly handle: LockHandle<Tx>; readonly endTrace?: (error?: unknown) => void };

class Acquisition<Tx> implements LeaseEvents, Lease {
  readonly #context: Context<Tx>;
  readonly #request: LockRequest;
  readonly #signal: AbortSignal | undefined;
  readonly #queues: WaitQueues;
  readonly #driver: LeaseDriver;
  /** Whether the backend leaves fairness between processes to its clients. */
  readonly #isUnfair: boolean;
  #state: State<Tx> = { kind: 'acquiring' };
  #loss: EngineError | undefined;
  /** Set once the application has the lock: the name under which it knows it. */
  #publicName: string | undefined;
  /** Aborts to remove the lock from this process's entry in the directory. */
  #listed: AbortController | undefined;
  #listTimer: Disposable | undefined;
  #hasEnded = false;
  #isInQueue = true;
  /** Undefined once it has its result. */
  #caller: Caller<Tx> | undefined;
  /** Lets the process exit on SIGTERM again. */
  #allowExit: (() => void) | undefined;

  constructor(context: Context<Tx>, request: LockRequest, signal: AbortSignal | undefined, caller: Caller<Tx>) {
    const { name, ttlMs, timeoutMs, waits, mayOverlap, isStandby, isNewWork = false, acquirer } = request;
    this.#context = context;
    this.#request = request;
    this.#signal = signal;
    this.#queues = context.state(WaitQueues);
    this.#caller = caller;
    this.#isUnfair = waits && context.backend.guarantees.waiters === 'unfair';
    const yields = this.#isUnfair && this.#queues.mustYield(name, context.env.clock.monotonic());
    this.#driver = new LeaseDriver(
      context,
      { name, ttlMs, timeoutMs, waits, mayOverlap, isStandby, isNewWork, acquirer, yields },
      this,
    );
  }

  start(): void {
    const { shutdown } = this.#context;
    try {
      this.#signal?.throwIfAborted();
      shutdown.closing.throwIfAborted();
      onAbort(this.#signal, this);
      onAbort(shutdown.closing, this);
      this.#driver.start();
      if (this.#request.waits && !this.#isUnfair)
        this.#allowExit = shutdown.whileQueued((rejects) => this.#terminate(rejects));
    } catch (error) {
      this.#reject(error);
    }
  }

  #resolve(handle: LockHandle<Tx> | undefined): void {
    const caller = this.#caller;
    if (caller === undefined) return;
    this.#caller = undefined;
    this.#settled();
    caller.resolve(handle);
  }

  #reject(error: unknown): void {
    const caller = this.#caller;
    if (caller === undefined) return;
    this.#caller = undefined;
    // A cancellation changes the state only after this call. The caller still resumes later than `#settled`.
    void RESOLVED.then(() => this.#settled());
    caller.reject(error);
  }

  #settled(): void {
    offAbort(this.#signal, this);
    offAbort(this.#context.shutdown.closing, this);
    if (this.#state.kind !== 'acquired') this.#leaveQueue();
    if (this.#state.kind !== 'cancelled') this.#allowExit?.();
  }

  #leaveQueue(): void {
    if (this.#isInQueue) this.#queues.leave(this.#request.name);
    this.#isInQueue = false;
  }

  /** The caller's signal has aborted, or the coordinator is closing. */
  handleEvent(): void {
    // An acquired lock belongs to the caller, which is about to receive it and will release it.
    if (this.#state.kind === 'acquired') return;
    this.#rejectWith(this.#signal?.aborted === true ? this.#signal.reason : this.#context.shutdown.closing.reason);
    this.#cancel();
  }

  #terminate(rejects: boolean): void {
    this.#cancel();
    if (rejects) this.#rejectWith(new EngineError('closed', `${this.#request.name}: the process is shutting down`));
  }

  #cancel(): void {
    if (this.#state.kind !== 'acquiring') return;
    const cleanup = this.#context.shutdown.track(this.#driver.end().finally(() => this.#allowExit?.()));
    this.#state = { kind: 'cancelled', cleanup };
  }

  /** After SIGTERM the rejection waits for the cleanup, because the caller might exit before the backend has it. */
  #rejectWith(reason: unknown): void {
    if (this.#state.kind === 'cancelled')
      void Promise.allSettled([this.#state.cleanup]).then(() => this.#reject(reason));
    else this.#reject(reason);
  }

  // Events of the lease driver.

  acquired(token: bigint): void {
    const { backend, holdings } = this.#context;
    const { name } = this.#request;
    this.#queues.noteResponse(name, false);
    const handle = new LockHandle({ name, token, backend, lease: this });
    this.#state = HOLD.isObserved
      ? { kind: 'acquired', handle, endTrace: HOLD.begin({ engine: backend.name, name, token }) }
      : { kind: 'acquired', handle };
    holdings.add(handle);
    if (this.#request.reportsLoss) this.reportLossAs(name);
    this.#resolve(handle);
    this.#context.state(LostLocks).save();
  }

  renewed(): void {
    this.#list();
  }

  /** Operators look for the holder of a lock that is held for long. A brief one would not be worth a request. */
  #list(): void {
    if (this.#listed !== undefined || this.#publicName === undefined || this.#state.kind !== 'acquired') return;
    const task = { kind: 'lock', name: this.#request.name, part: String(this.#state.handle.token) } as const;
    this.#listed = new AbortController();
    this.#context.state(ProcessDirectory).addTask(this.#listed.signal, () => task);
  }

  lost(reason: EngineError): void {
    this.#loss = reason;
    if (this.#state.kind === 'acquired') this.#state.handle.lose(reason);
  }

  refused(): void {
    this.#queues.progress += 1;
    this.#resolve(undefined);
  }

  waiting(): void {
    this.#queues.noteResponse(this.#request.name, true);
  }

  retrying(error: EngineError): void {
    this.#queues.noteFailure(this.#request.name, error);
  }

  failed(error: unknown): void {
    this.#reject(error);
  }

  // The lease behind the handle.

  get wasRenewed(): boolean {
    return this.#driver.wasRenewed;
  }

  checkExpiry(): void {
    this.#driver.checkExpiry();
  }

  release(): Promise<void> {
    // Work that has blocked the event loop ends before any timer can report the expiry.
    const wasHeld = this.#driver.isHeld;
    return this.#driver.end().then(
      (wasKnown) => {
        if (!wasKnown || !wasHeld) this.#reportExpiry();
      },
      (error: unknown) => {
        if (!wasHeld) this.#reportExpiry();
        throw error;
      },
    );
  }

  #reportExpiry(): void {
    const message = `${this.#request.name}: the lease had already expired when it was released`;
    this.#loss = new EngineError('lease-lost', message);
    this.#reportLoss();
  }

  abandon(): void {
    this.#driver.abandon();
    this.#reportLoss();
  }

  reportLossAs(name: string): void {
    this.#publicName = name;
    if (this.#request.ttlMs > TTL_MS && !this.#hasEnded && listsTasks(this.#context))
      this.#listTimer ??= after(this.#context.env, LIST_AFTER_MS, () => this.#list());
  }

  #reportLoss(): void {
    if (this.#publicName !== undefined) this.#context.state(LostLocks).report(this.#publicName, this.#loss!);
  }

  ended(): void {
    if (this.#state.kind !== 'acquired') return;
    const { backend, holdings, env } = this.#context;
    const { name } = this.#request;
    holdings.delete(this.#state.handle);
    this.#hasEnded = true;
    this.#listTimer?.[Symbol.dispose]();
    this.#listed?.abort(null);
    this.#queues.progress += 1;
    if (this.#isUnfair && (backend.leases.hadWaiters?.(name) ?? this.#driver.hasWaited))
      this.#queues.noteContendedRelease(name, env.clock.monotonic());
    this.#leaveQueue();
    this.#state.endTrace?.(this.#loss);
  }
}
