import { ANY, offAbort, onAbort, rejects } from '@quorate/patterns/base';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { heldInScope, runAndRelease } from '../../runtime/process/lock-scopes.ts';
import { boundary, checked, checkFrom, checkFunction, copyOf, type Names } from '../../runtime/validation/arguments.ts';
import { criticalSection } from '../lock/critical-section.ts';
import { Lock, type LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import {
  type AcquireOptions,
  checkLosses,
  type LockAcquireOptions,
  releaseAfterError,
  withPromptCancel,
  withWaitLimit,
} from '../lock/wait-limit.ts';
import { checkSize, Semaphore } from '../semaphore/semaphore.ts';
import { READERS_MAX, SlotCount } from './slot-count.ts';

const READ_WRITE_LOCK: Names<ReadWriteLockOptions> = { ttlMs: true, timeoutMs: true, readersMax: true };
const WAIT = { signal: true, waitMaxMs: true } as const;
const ACCESS = boundary<Access>('readWriteLock', { acquire: rejects(WAIT), run: rejects(ANY, WAIT) });

/** Options of `shared.readWriteLock()`. */
export interface ReadWriteLockOptions extends LockOptions {
  /**
   * Maximum number of concurrent readers, from 1 to 100. Further readers wait. A writer checks every reader slot, so a
   * larger value makes it slower. Default 10.
   */
  readonly readersMax?: number;
}

/** The read side or the write side of a {@link ReadWriteLock}. */
export interface Access<Tx = never> {
  /** Waits for the lock. Release the returned handle when you are done. */
  acquire(options?: LockAcquireOptions): Promise<LockHandle<Tx>>;
  /** Acquires the lock, runs `fn`, releases the lock, and returns the result of `fn`. */
  run<T>(fn: (held: LockHandle<Tx>) => T | Promise<T>, options?: LockAcquireOptions): Promise<T>;
}

/**
 * A lock that admits several readers or one writer. Create it with `shared.readWriteLock()`.
 *
 * Every caller first acquires a gate lock. A reader then takes a slot and releases the gate. A writer keeps the gate
 * and waits until all slots are free, so new readers cannot overtake it. Waiting for the gate is fair only if the
 * backend is. A writer's fencing token is that of the gate, and increases from one writer to the next.
 *
 * A `read.run()` that is nested in another one enters immediately, even if a writer is waiting. Start a loop's next
 * read after the previous one has ended.
 */
export class ReadWriteLock<Tx = never> {
  /** The name of the lock. */
  readonly name: string;
  /** Shared access. */
  readonly read: Access<Tx>;
  /** Exclusive access. */
  readonly write: Access<Tx>;
  readonly #context: Context<Tx>;
  readonly #gate: Lock<Tx>;
  readonly #readers: Semaphore<Tx>;

  /** @internal */
  constructor(context: Context<Tx>, name: string, given: ReadWriteLockOptions = {}) {
    const { readersMax = READERS_MAX, ...options } = copyOf(given, READ_WRITE_LOCK);
    this.name = name;
    this.#context = context;
    this.#gate = new Lock(context, `read-write/${name}`, options);
    checkSize('readersMax', readersMax);
    const slots = (size: number): Semaphore<Tx> => new Semaphore(context, `readers/${name}`, { ...options, size });
    this.#readers = slots(readersMax).declare(`read-write lock ${name}`);
    const count = new SlotCount(context, name, readersMax, options.timeoutMs);
    const acquireRead = this.#takeBy((acquiring) =>
      this.#enter(acquiring, async (gate, signal) => {
        await count.publish(gate, signal);
        return this.#readers.acquire({ signal });
      }),
    );
    const acquireWrite = this.#takeBy((acquiring) =>
      this.#enter(acquiring, async (gate, signal) => {
        const size = await count.read(gate, signal);
        await (size === readersMax ? this.#readers : slots(size)).untilFree(signal);
        return gate;
      }),
    );
    this.read = {
      acquire: async (acquiring) => {
        this.#refuseWithin([this.#gate.name]);
        return context.state(ReaderSlots).share(this.#readAround(acquiring) ?? (await acquireRead(acquiring)));
      },
      run: async (fn, acquiring) => {
        checkFunction('fn', fn);
        return runAndRelease(context, await this.read.acquire(acquiring), criticalSection(context, fn, acquiring));
      },
    };
    this.write = {
      acquire: async (acquiring) => {
        this.#refuseWithin([this.#gate.name, ...this.#readers.names]);
        return acquireWrite(acquiring);
      },
      run: async (fn, acquiring) => {
        checkFunction('fn', fn);
        return runAndRelease(context, await this.write.acquire(acquiring), criticalSection(context, fn, acquiring));
      },
    };
    for (const access of [this.read, this.write]) checked(access, ACCESS);
  }

  /**
   * Returns the reader slot that the calling code already holds. Acquiring another could deadlock with a writer that is
   * waiting for this one.
   */
  #readAround(options: LockAcquireOptions = {}): LockHandle<Tx> | undefined {
    const [outer] = heldInScope<LockHandle<Tx>>(this.#context, (held) => this.#readers.names.includes(held));
    if (outer === undefined) return undefined;
    if (options.waitMaxMs !== undefined) checkFrom('waitMaxMs', options.waitMaxMs, 0);
    options.signal?.throwIfAborted();
    return outer.outermost;
  }

  #takeBy(enter: (options: AcquireOptions) => Promise<LockHandle<Tx>>): Access<Tx>['acquire'] {
    const { holdings } = this.#context;
    const names = [this.#gate.name, ...this.#readers.names];
    return async (options = {}) => {
      // Only parts that were held before this call count, because a waiting caller also holds some.
      const ours = options.waitMaxMs === undefined ? [] : holdings.named(names);
      const isOurs = (): boolean => ours.some((held) => holdings.has(held));
      const wanted = { name: this.name, locks: names, isOurs };
      return withWaitLimit(this.#context, options, wanted, (signal) =>
        withPromptCancel(this.#context, signal, enter({ signal })),
      );
    };
  }

  /**
   * Acquires the gate and runs `pass` behind it. If the gate is lost meanwhile, others may have entered, so it starts
   * over.
   */
  async #enter(
    options: AcquireOptions,
    pass: (gate: LockHandle<Tx>, signal: AbortSignal) => Promise<LockHandle<Tx>>,
  ): Promise<LockHandle<Tx>> {
    for (let losses = 0; ; losses++) {
      checkLosses(this.name, losses);
      const gate = await (losses > 0 ? this.#regain(options) : this.#gate.acquire(options));
      const stop = new AbortController();
      const abort = {
        handleEvent: () => stop.abort(options.signal?.aborted ? options.signal.reason : gate.signal.reason),
      };
      const signals = [options.signal, gate.signal];
      for (const each of signals) onAbort(each, abort);
      if (signals.some((each) => each?.aborted)) abort.handleEvent();
      let entered: LockHandle<Tx> | undefined;
      let isIn = false;
      try {
        entered = await pass(gate, stop.signal);
        gate.checkExpiry();
        isIn = !gate.signal.aborted;
      } catch (error) {
        if (Object(error).code !== 'lease-lost') throw await releaseAfterError(gate, error, options.signal);
      } finally {
        for (const each of signals) offAbort(each, abort);
        if (!isIn || entered !== gate) await gate[Symbol.asyncDispose]();
      }
      // Releasing the gate may itself take longer than a lease lasts.
      entered?.checkExpiry();
      if (isIn && !entered!.signal.aborted && options.signal?.aborted !== true) return entered!.reportLossAs(this.name);
      if (gate.wasRenewed) losses = 0;
      await entered?.[Symbol.asyncDispose]();
    }
  }

  /** Acquires the gate again after losing it. Like any other waiter, the caller keeps waiting through an outage. */
  async #regain(options: AcquireOptions): Promise<LockHandle<Tx>> {
    for (;;) {
      try {
        return await this.#gate.acquire(options);
      } catch (error) {
        if (options.signal?.aborted === true || !(error instanceof EngineError && error.retryable)) throw error;
      }
    }
  }

  /** Refuses a nested acquisition, which would wait for itself indefinitely. */
  #refuseWithin(names: readonly string[]): void {
    const [outer] = heldInScope(this.#context, (name) => names.includes(name));
    if (outer === undefined) return;
    const what = outer.name === this.#gate.name ? 'write' : 'read';
    throw invalid(
      `this code already holds the ${what} lock ${this.name} and would deadlock: release it first, or pass the handle along`,
    );
  }
}

/** A reader's slot, which nested readers share. The last of them releases it. */
class ReaderSlots {
  readonly #readers = new Map<object, number>();

  share<Tx>(slot: LockHandle<Tx>): LockHandle<Tx> {
    this.#readers.set(slot, (this.#readers.get(slot) ?? 0) + 1);
    return slot.inner(async () => {
      const left = this.#readers.get(slot)! - 1;
      if (left > 0) return void this.#readers.set(slot, left);
      this.#readers.delete(slot);
      await slot.release();
    });
  }
}
