/**
 * Pending calls (Joshi, "Patterns of Distributed Systems", Request Waiting List). Each has a slot, a deadline and an
 * optional `AbortSignal`, and settles exactly once. A call costs one promise and one object, and all share one timer.
 */
import type { Env } from '@quorate/env';
import { assert, Instant, offAbort, onAbort, withoutStack } from '@quorate/patterns/base';
import { DeadlineTimer } from './deadline-timer.ts';
import { CoreError, type Outcome } from './errors.ts';

export interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

export class Waiter<T> {
  /** The outcome to report if the call is abandoned now. The owner sets it to `unknown` when it sends the request. */
  outcome: Outcome = 'not-applied';
  /** Exempts the call from the list's size limit. For the few calls that others depend on, such as lease renewals. */
  essential = false;
  readonly what: string;
  readonly promise: Promise<T>;
  #resolve!: (value: never) => void;
  #reject!: (error: CoreError) => void;
  #list: WaitingList | undefined;
  #signal: AbortSignal | undefined;
  #id = -1;
  #deadline: Instant = Instant.of(0);
  #timeoutMs = 0;

  /** `what` names the request in error messages. */
  constructor(what: string) {
    this.what = what;
    this.promise = new Promise<T>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** The call's id. It differs from those of all pending calls, and of recent calls that used the same slot. */
  get id(): number {
    return this.#id;
  }

  get deadline(): Instant {
    return this.#deadline;
  }

  get settled(): boolean {
    return this.#list === undefined;
  }

  /** Called only by `WaitingList`. */
  enter(list: WaitingList, id: number, deadline: Instant, timeoutMs: number, signal: AbortSignal | undefined): void {
    this.#list = list;
    this.#id = id;
    this.#deadline = deadline;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
    onAbort(signal, this);
  }

  /** Whether a response may still arrive after the call settles. If so, its id is not reused until then. */
  get awaited(): boolean {
    return false;
  }

  /** Does nothing if the call has already settled. */
  resolve(value: T): void {
    if (this.#leave()) this.#resolve(value as never);
  }

  reject(error: CoreError): void {
    if (this.#leave()) this.#reject(error);
  }

  handleEvent(): void {
    this.reject(abortError(this.what, this.#signal, this.outcome));
  }

  /** Rejects with a timeout. `trouble` is the likely cause, if known. */
  expire(trouble: CoreError | undefined): void {
    const because = trouble === undefined ? '' : ` (${trouble.message})`;
    const message = `${this.what}: no answer within ${this.#timeoutMs} ms${because}`;
    const code = trouble?.code === 'no-leader' || trouble?.code === 'too-many-requests' ? trouble.code : 'timed-out';
    const details = { retryable: true, outcome: this.outcome, cause: trouble };
    this.reject(withoutStack(() => new CoreError(code, message, details)));
  }

  #leave(): boolean {
    const list = this.#list;
    if (list === undefined) return false;
    this.#list = undefined;
    offAbort(this.#signal, this);
    list.release(this, this.#id);
    return true;
  }
}

export function abortError(what: string, signal: AbortSignal | undefined, outcome: Outcome): CoreError {
  return new CoreError('aborted', `${what} was aborted by its signal`, { outcome, cause: signal?.reason });
}

/**
 * Validates a signal up front. An invalid one would otherwise throw while the call settles, and leave it pending
 * forever.
 */
export function validateSignal(signal: AbortSignal | undefined): CoreError | undefined {
  if (signal === undefined || signal === null || typeof signal.addEventListener === 'function') return undefined;
  return new CoreError('invalid-request', `signal must be an AbortSignal, not ${typeof signal}`);
}

/** An id has 31 bits: a slot index, which is reused immediately, and the slot's generation. */
const SLOT_BITS = 20;
const SLOTS_MAX: number = 2 ** SLOT_BITS;
const SLOT_MASK: number = SLOTS_MAX - 1;
const GENERATION_MASK: number = 2 ** (31 - SLOT_BITS) - 1;

/** Holds at most `max` pending calls, and finds one by id with an array lookup. */
export class WaitingList implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #timer: DeadlineTimer;
  readonly #max: number;
  readonly #trouble: () => CoreError | undefined;
  readonly #slots: (Waiter<unknown> | undefined)[] = [];
  readonly #generations: number[] = [];
  readonly #free: number[] = [];
  /** Settled calls whose response may still arrive, by id. */
  readonly #late: Map<number, Waiter<unknown>> = new Map();
  #size = 0;
  #essential = 0;
  #stopped: ((waiter: Waiter<unknown>) => CoreError) | undefined;

  /** `trouble` supplies the likely cause for timeout messages. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, max: number, trouble: () => CoreError | undefined = () => undefined) {
    this.#env = env;
    this.#trouble = trouble;
    this.#max = Math.min(max, SLOTS_MAX);
    this.#timer = new DeadlineTimer(env, (now) => this.#expire(now));
  }

  get size(): number {
    return this.#size;
  }

  /** Registers the call, or returns the reason why it is refused. */
  enter(waiter: Waiter<unknown>, options: WaitOptions | undefined, defaultTimeoutMs: number): CoreError | undefined {
    if (this.#stopped !== undefined) return this.#stopped(waiter);
    const signal = options?.signal;
    if (signal?.aborted === true) return abortError(waiter.what, signal, 'not-applied');
    const rejection = validateSignal(signal);
    if (rejection !== undefined) return rejection;
    const room = waiter.essential ? SLOTS_MAX : Math.min(this.#max + this.#essential, SLOTS_MAX);
    const full = this.#free.length === 0 && this.#slots.length >= SLOTS_MAX;
    if (this.#size >= room || full) {
      return new CoreError(
        'too-many-requests',
        `${waiter.what}: ${this.#max} requests are already waiting; slow down`,
        {
          retryable: true,
        },
      );
    }
    const timeoutMs = options?.timeoutMs ?? defaultTimeoutMs;
    // A call with such a timeout would never expire.
    if (typeof timeoutMs !== 'number' || Number.isNaN(timeoutMs)) {
      return new CoreError('invalid-request', `timeoutMs must be a number, not ${String(timeoutMs)}`);
    }
    const deadline = Instant.add(this.#env.clock.monotonic(), timeoutMs);
    const slot = this.#free.pop() ?? this.#slots.length;
    this.#slots[slot] = waiter;
    this.#size += 1;
    if (waiter.essential) this.#essential += 1;
    const generation = ((this.#generations[slot] ?? 0) + 1) & GENERATION_MASK;
    this.#generations[slot] = generation;
    waiter.enter(this, generation * SLOTS_MAX + slot, deadline, timeoutMs, signal);
    this.#timer.note(deadline);
    return undefined;
  }

  /** Returns the pending call with this id, if any. */
  find(id: number): Waiter<unknown> | undefined {
    const waiter = this.#slots[id & SLOT_MASK];
    return waiter?.id === id ? waiter : undefined;
  }

  /** Iterates over the pending calls in no particular order. */
  *[Symbol.iterator](): Generator<Waiter<unknown>> {
    for (const waiter of this.#slots) if (waiter !== undefined) yield waiter;
  }

  /** Called only by `Waiter`. */
  release(waiter: Waiter<unknown>, id: number): void {
    const slot = id & SLOT_MASK;
    assert(this.#slots[slot] === waiter, 'a waiter must leave the slot it was given');
    this.#slots[slot] = undefined;
    if (waiter.awaited) this.#late.set(id, waiter);
    else this.#free.push(slot);
    this.#size -= 1;
    if (waiter.essential) this.#essential -= 1;
  }

  /** Calls that settled before their response arrived. */
  get late(): Iterable<Waiter<unknown>> {
    return this.#late.values();
  }

  /** Frees the id of a settled call once its response has arrived or no longer can. Returns the call. */
  settleLate(id: number): Waiter<unknown> | undefined {
    const waiter = this.#late.get(id);
    if (waiter === undefined) return undefined;
    this.#late.delete(id);
    this.#free.push(id & SLOT_MASK);
    return waiter;
  }

  #expire(now: Instant): Instant | undefined {
    let next = Number.POSITIVE_INFINITY;
    for (const waiter of this.#slots) {
      if (waiter === undefined) continue;
      if (waiter.deadline <= now) waiter.expire(this.#trouble());
      else if (waiter.deadline < next) next = waiter.deadline;
    }
    return next === Number.POSITIVE_INFINITY ? undefined : Instant.of(next);
  }

  /** Rejects all pending and future calls with the error that `error` builds for each. */
  stop(error: (waiter: Waiter<unknown>) => CoreError): void {
    this.#stopped = error;
    for (const waiter of this.#slots) if (waiter !== undefined) waiter.reject(error(waiter));
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }
}
