import { offAbort, onAbort } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';

/** What a waiter of a limit stands in line for. */
export interface Want {
  readonly amount: number;
  /** Of its call: one that has asked the engine first comes late to the line. */
  readonly number: number;
  /** Who was first has let it pass, and has left it what was spent ahead. */
  isPaid: boolean;
}

interface Rank {
  readonly priority: number;
  readonly want: Want | undefined;
}

const passes = (one: Rank, other: Rank): boolean =>
  one.priority === other.priority ? (one.want?.number ?? 0) < (other.want?.number ?? 0) : one.priority > other.priority;

interface Waiter extends Rank {
  proceed(): void;
}

/** The first in line, while it sleeps. */
interface Sleeper extends Rank {
  readonly passed: AbortController;
}

/** Within that time after a lock was given back, others have asked for it. */
const YIELD_MS = 50;
/** Of more names than that the oldest are forgotten. */
const WANTED_MAX = 10_000;

/**
 * Who of this process has a name or wants it, first come first served among those of one priority. Only the first asks the engine, so that a thousand waiters cost one question at a time
 * and no connection.
 */
export class Lines {
  readonly #lines = new Map<string, Waiter[]>();
  readonly #turns = new Map<string, number>();
  readonly #sleepers = new Map<string, Sleeper>();
  /** Names of which the first in line knows that others have them. */
  readonly #refused = new Set<string>();
  readonly #closing = new AbortController();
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
    return (this.#lines.get(name)?.length ?? 0) > 0;
  }

  /** Of the second in line, if that has more than `priority`, or as much and was called before `want`. */
  moreUrgent(name: string, priority: number, want?: Want): Want | undefined {
    const next = this.#lines.get(name)?.[0];
    return next !== undefined && passes(next, { priority, want }) ? next.want : undefined;
  }

  /** For the first in line: aborts once somebody more urgent stands behind it. */
  whenPassed(name: string, priority: number, want?: Want): AbortSignal {
    const passed = new AbortController();
    if (this.moreUrgent(name, priority, want) === undefined) this.#sleepers.set(name, { priority, want, passed });
    else passed.abort();
    return passed.signal;
  }

  /** Who is first in line says whether it waits for another process, rather than for the engine. */
  setRefused(name: string, isRefused: boolean): void {
    if (isRefused) this.#refused.add(name);
    else this.#refused.delete(name);
  }

  isRefused(name: string): boolean {
    return this.#refused.has(name);
  }

  /** Who is first in the line of `name` says when it expects to have what it waits for, so that those behind can say it, too. */
  expect(name: string, at: number): void {
    this.#turns.set(name, at);
  }

  /** Undefined when nobody is in line, or the first one does not know yet. */
  expected(name: string): number | undefined {
    return this.#turns.get(name);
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

  /** Resolves with the way out when it is one's turn; rejects with the signal's reason, having left the line. Who has a higher `priority` goes before others who wait. */
  async enter(name: string, signal: AbortSignal | undefined, priority: number = 0, want?: Want): Promise<() => void> {
    signal?.throwIfAborted();
    if (this.closing.aborted) await this.refuse();
    const line = this.#lines.get(name);
    if (line === undefined) {
      this.#lines.set(name, []);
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
      const waiter: Waiter = {
        priority,
        want,
        proceed() {
          unfollow();
          resolve();
        },
      };
      for (const each of signals) onAbort(each, abort);
      // Most often nobody has another priority, and the last place is right.
      let place = line.length;
      while (place > 0 && passes(waiter, line[place - 1]!)) place--;
      line.splice(place, 0, waiter);
      const first = this.#sleepers.get(name);
      if (first !== undefined && passes(waiter, first)) first.passed.abort();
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

  #next(name: string): void {
    const next = this.#lines.get(name)?.shift();
    this.#turns.delete(name);
    this.#sleepers.delete(name);
    this.#refused.delete(name);
    if (next === undefined) this.#lines.delete(name);
    else next.proceed();
  }
}
