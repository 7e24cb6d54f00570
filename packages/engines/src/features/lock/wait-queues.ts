import { offAbort, onAbort } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';

/** Within that time after a lock was given back, others have asked for it. */
const YIELD_MS = 50;
/** Of more names than that the oldest are forgotten. */
const WANTED_MAX = 10_000;
/** Who has so long left is never passed. */
const NEEDS_MAX_MS = 250;
/** With each turn that has gone well: one slow answer is not to count for ever. */
const NEEDS_KEPT = 0.9;

interface Waiter {
  readonly signal: AbortSignal | undefined;
  proceed(): void;
}

interface Line {
  readonly waiters: Waiter[];
  /** Whose turn it is, and how much of his time he had left then. */
  first?: Waiter & { readonly hadMs: number };
  /** Less has turned out too little to take the lock. */
  needsMs: number;
  /** Of the last question, until one is answered. */
  failure?: Error | undefined;
}

/**
 * Who of this process has a name or wants it, first come first served. Only the first asks the engine, so that a thousand waiters cost one question at a time
 * and no connection.
 */
export class Lines {
  /** Grows with each answer to who is first, and with each hold that ends. */
  moves = 0;
  readonly #lines = new Map<string, Line>();
  readonly #deadlines = new WeakMap<AbortSignal, () => number>();
  /** Names of which the first in line knows that others have them. */
  readonly #refused = new Set<string>();
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  readonly #leaving = new Set<Promise<unknown>>();
  /** When this process gave back what others want, too. */
  readonly #wanted = new LruMap<number>(WANTED_MAX);
  readonly #brake: (() => Promise<void>) | undefined;

  /** `brake`: see the method. */
  constructor(brake?: () => Promise<void>) {
    this.#brake = brake;
  }

  /** Aborts with the reason of `close`. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborts with the same when work has had its time to end. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  endClosing(): void {
    this.#closed.abort(this.closing.reason);
  }

  /** All who wait are sent away, and whoever comes. */
  close(reason: unknown): void {
    this.#closing.abort(reason);
  }

  /** To be awaited before a refusal for which the engine is not asked: who asks again at once must not keep the process from all else. */
  async brake(): Promise<void> {
    await this.#brake?.();
  }

  /** For whoever comes after `close`. */
  async refuse(): Promise<never> {
    await this.brake();
    throw this.closing.reason;
  }

  /** Who has stopped waiting gives up what the engine keeps for him: a place in its queue, or a lease that was on its way. `close` waits a moment for that. */
  leaves<T>(giving: Promise<T>): Promise<T> {
    // The engine may not answer; then what it has of us ends by itself.
    const over = (): void => void this.#leaving.delete(giving);
    this.#leaving.add(giving);
    giving.then(over, over);
    return giving;
  }

  /** When all who are leaving now have left, or have failed to. */
  left(): Promise<unknown> {
    return Promise.allSettled(this.#leaving);
  }

  isEmpty(name: string): boolean {
    return !this.#lines.has(name);
  }

  /** Whether anybody stands behind the first. */
  hasWaiters(name: string): boolean {
    return (this.#lines.get(name)?.waiters.length ?? 0) > 0;
  }

  /** Who is first in line says whether it waits for another process, rather than for the engine. */
  setRefused(name: string, isRefused: boolean): void {
    this.moves += 1;
    this.noteFailure(name, undefined);
    if (isRefused) this.#refused.add(name);
    else this.#refused.delete(name);
  }

  noteFailure(name: string, failure: Error | undefined): void {
    const line = this.#lines.get(name);
    if (line !== undefined) line.failure = failure;
  }

  failureOf(name: string): Error | undefined {
    return this.#lines.get(name)?.failure;
  }

  isRefused(name: string): boolean {
    return this.#refused.has(name);
  }

  /** To be told when this process gives back what it had to wait for. */
  gaveBack(name: string, now: number): void {
    this.#wanted.set(name, now);
  }

  /** Whoever asks at once would have it again before those notice who ask now and then. */
  isOthersTurn(name: string, now: number): boolean {
    const since = this.#wanted.peek(name);
    this.#wanted.delete(name);
    return since !== undefined && now - since < YIELD_MS;
  }

  /** `signal` aborts when no time is left. */
  noteDeadline(signal: AbortSignal, leftMs: () => number): void {
    this.#deadlines.set(signal, leftMs);
  }

  /** Resolves with the way out when it is one's turn; rejects with the signal's reason, having left the line. */
  async enter(name: string, signal: AbortSignal | undefined): Promise<() => void> {
    signal?.throwIfAborted();
    if (this.closing.aborted) await this.refuse();
    const line = this.#lines.get(name)?.waiters;
    if (line === undefined) {
      this.#lines.set(name, { waiters: [], needsMs: 0 });
      return this.#wayOut(name);
    }
    await new Promise<void>((resolve, reject) => {
      const signals = [signal, this.closing];
      const unfollow = (): void => {
        for (const each of signals) offAbort(each, abort);
      };
      const abort = {
        handleEvent(): void {
          unfollow();
          line.splice(line.indexOf(waiter), 1);
          reject(signals.find((each) => each?.aborted)?.reason);
        },
      };
      const proceed = (): void => {
        unfollow();
        resolve();
      };
      const waiter = { signal, proceed };
      for (const each of signals) onAbort(each, abort);
      line.push(waiter);
    });
    return this.#wayOut(name);
  }

  /** Can be taken once: the second time it would let in one more. */
  #wayOut(name: string): () => void {
    let isOut = false;
    return () => {
      if (!isOut) this.#next(name);
      isOut = true;
    };
  }

  /** Where more come than are served, each would have his turn just before his time ends, and nobody would get the lock. So those are passed who are too late. */
  #next(name: string): void {
    const line = this.#lines.get(name)!;
    const { first, waiters } = line;
    const wasRefused = this.#refused.delete(name);
    if (waiters.length === 0) return void this.#lines.delete(name);
    if (first?.signal?.aborted === true && !wasRefused && first.hadMs < NEEDS_MAX_MS && this.#leftMs(first) < 1)
      line.needsMs = Math.min(NEEDS_MAX_MS, Math.max(line.needsMs, 2 * first.hadMs + 1));
    else line.needsMs *= NEEDS_KEPT;
    // If all are, the last.
    const at = waiters.findIndex((waiter) => this.#leftMs(waiter) >= line.needsMs);
    const next = (at === 0 ? waiters.shift() : waiters.splice(at, 1)[0])!;
    line.first = { ...next, hadMs: this.#leftMs(next) };
    next.proceed();
  }

  #leftMs({ signal }: Waiter): number {
    return Math.max(0, (signal && this.#deadlines.get(signal)?.()) ?? Number.POSITIVE_INFINITY);
  }
}
