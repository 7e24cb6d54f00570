import type { Context } from '../../runtime/context.ts';
import type { Definition } from '../../runtime/declarations.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { heldInScope, runAndRelease } from '../../runtime/process/lock-scopes.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkFunction } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { criticalSection } from '../lock/critical-section.ts';
import { Lock, type LockOptions } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { type AcquireOptions, type LockAcquireOptions, withWaitLimit } from '../lock/wait-limit.ts';
import { acquirePermit } from './permits.ts';

/** Options of `shared.semaphore()`. */
export interface SemaphoreOptions extends LockOptions {
  /** The number of permits, from 1 to 100. Required. */
  readonly size: number;
}

const OPERATION = new Operation('lock.take');

/** Each permit is a lease, and a waiter requests all of them. */
const SIZE_MAX = 100;

export function checkSize(what: string, size: number): void {
  if (!Number.isInteger(size) || size < 1 || size > SIZE_MAX)
    throw invalid(`${what} must be an integer from 1 to ${SIZE_MAX}, not ${shown(size)}`);
}

/**
 * A distributed semaphore. Each permit is a separate lock with its own fencing tokens. Create it with
 * `shared.semaphore()`.
 *
 * A caller tries the permits one round trip at a time, so a large semaphore is slow when it is nearly full. If a
 * deployment changes `size`, the larger value applies until the old instances have stopped. A call chain that holds all
 * permits and requests another is refused with `invalid-argument`.
 */
export class Semaphore<Tx = never> {
  /** The name of the semaphore. */
  readonly name: string;
  /** The number of permits. */
  readonly size: number;
  /** Keeps the name in use. @internal */
  definition: Definition<undefined> | undefined;
  readonly #locks: readonly Lock<Tx>[];
  readonly #names: readonly string[];
  /** Equal for semaphore objects that are interchangeable. */
  readonly #key: string;
  readonly #context: Context<Tx>;

  /** @internal */
  constructor(context: Context<Tx>, name: string, options: SemaphoreOptions) {
    const { size } = options ?? {};
    checkSize('size', size);
    this.name = name;
    this.size = size;
    this.#context = context;
    this.#locks = Array.from(
      { length: size },
      (_, i) => new Lock(context, `semaphore/${i}/${name}`, options, { isTraced: false }),
    );
    this.#names = this.#locks.map((lock) => lock.name);
    this.#key = JSON.stringify([name, size, options.ttlMs, options.timeoutMs]);
  }

  /** Refuses another size under this name. @internal */
  declare(subject: string = `semaphore ${refuseReserved('semaphore', this.name)}`): this {
    const advice = 'the smaller bound would not hold, so use one name for each size';
    this.definition = this.#context.declarations.define({ subject, identity: [this.size], advice }, undefined);
    return this;
  }

  /**
   * Acquires a permit without waiting. Returns undefined if all are held, or awaited by other callers in this process.
   */
  async tryAcquire(options: AcquireOptions = {}): Promise<LockHandle<Tx> | undefined> {
    const held = await this.#acquire(false, options.signal);
    if (held === undefined) await this.#context.shutdown.throttleRefusal();
    return held;
  }

  /** Waits for a permit. Release the returned handle when you are done. */
  async acquire(options: LockAcquireOptions = {}): Promise<LockHandle<Tx>> {
    const { holdings } = this.#context;
    const isOurs = (): boolean => holdings.named(this.names).length >= this.size;
    this.#refuseWithinAll();
    const wanted = { name: `a permit of ${this.name}`, locks: this.names, isOurs };
    return (await withWaitLimit(this.#context, options, wanted, (signal) => this.#acquire(true, signal)))!;
  }

  /** Acquires a permit, runs `fn`, releases the permit, and returns the result of `fn`. */
  async run<T>(fn: (held: LockHandle<Tx>) => T | Promise<T>, options: LockAcquireOptions = {}): Promise<T> {
    checkFunction('fn', fn);
    return runAndRelease(this.#context, await this.acquire(options), criticalSection(this.#context, fn, options));
  }

  /**
   * The names of the locks that serve as its permits.
   * @internal
   */
  get names(): readonly string[] {
    return this.#names;
  }

  /** Resolves when each permit has been free once. @internal */
  async untilFree(signal: AbortSignal): Promise<void> {
    const free = async (lock: Lock<Tx>): Promise<void> => (await lock.acquire({ signal }))[Symbol.asyncDispose]();
    await this.#observed(true, () => Promise.all(this.#locks.map(free)));
  }

  async #acquire(waits: boolean, signal: AbortSignal | undefined): Promise<LockHandle<Tx> | undefined> {
    const first = Math.floor(this.#context.env.random.stream('engine permits').float() * this.size);
    const acquire = () => acquirePermit(this.#context, this.#key, this.#locks, { first, waits, signal });
    return (await this.#observed(waits, acquire))?.reportLossAs(this.name);
  }

  #observed<T>(waits: boolean, work: () => Promise<T>): Promise<T> {
    const call = { engine: this.#context.backend.name, name: this.name, waits };
    return OPERATION.isObserved ? OPERATION.trace(call, work) : work();
  }

  /** Refuses a nested acquisition that would wait for itself indefinitely. */
  #refuseWithinAll(): void {
    if (heldInScope(this.#context, (name) => this.names.includes(name)).length < this.size) return;
    const what = this.size === 1 ? `the only permit of ${this.name}` : `all ${this.size} permits of ${this.name}`;
    throw invalid(
      `this code already holds ${what} and would deadlock: pass the handle along instead of acquiring another`,
    );
  }
}
