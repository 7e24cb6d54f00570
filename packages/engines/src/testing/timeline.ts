/**
 * The clock of a sandbox. It jumps from one timer to the next, in two ways:
 *
 * - During `advance` and `skip`, it jumps as soon as nothing is running.
 * - At other times, and while a handler may be waiting for real I/O, a timer first waits out its delay in real time.
 *   A call that needs a timer therefore never hangs, and a quick test never sees the clock move by itself.
 */
import type { Clock } from '@quorate/env';
import { WakeableWait } from '@quorate/env/async';
import { Instant, WallTime } from '@quorate/patterns/base';
import { DeadlineHeap, type Due } from '@quorate/patterns/leases';
import { nextIteration, realNow, realTime } from './real-time.ts';

/** The least real time before the clock starts to move by itself. */
const PAUSE_MIN_MS = 250;

interface Timer extends Due {
  readonly fn: () => void;
  /** When it was set, in real time. */
  readonly setAt: number;
}

interface Advance {
  readonly until: number;
  readonly resolve: () => void;
}

export class Timeline {
  readonly clock: Clock;
  readonly #timers = new DeadlineHeap<Timer>();
  #tasks: (() => void)[] = [];
  readonly #advances: Advance[] = [];
  /** For each running handler, the real time until which `advance` waits for it. */
  readonly #holds = new Set<{ readonly until: number }>();
  readonly #pause = new WakeableWait(realTime);
  #now = 0;
  /** The number of calls of `skip` whose promise has not settled. */
  #skips = 0;
  /** When the clock last moved, in real time. */
  #movedAt: number = realNow();
  /** Whether the last move was in step with real time, because the test was waiting. */
  #isRunning = false;
  #isStopped = false;

  /** @param startedAt The wall-clock time at the start, in milliseconds since the Unix epoch. */
  constructor(startedAt: number) {
    this.clock = { monotonic: () => Instant.of(this.#now), wall: () => WallTime.of(Math.floor(startedAt + this.#now)) };
    void this.#run();
  }

  at(when: number, fn: () => void): Disposable {
    const timer: Timer = { dueAt: when, gone: false, fn, setAt: realNow() };
    this.#timers.add(timer);
    this.#pause.wake();
    return { [Symbol.dispose]: () => this.#timers.remove(timer) };
  }

  defer(fn: () => void): void {
    this.#tasks.push(fn);
    this.#pause.wake();
  }

  /** Concurrent calls add up. Resolves early if the timeline is stopped. */
  advance(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#advances.push({ until: (this.#advances.at(-1)?.until ?? this.#now) + ms, resolve });
      this.#pause.wake();
    });
  }

  /** Whether the clock is being moved until a promise settles. */
  get isSkipping(): boolean {
    return this.#skips > 0;
  }

  /** Jumps from timer to timer, like `advance`, until the promise has settled. */
  async skip<T>(promise: PromiseLike<T>): Promise<T> {
    this.#skips++;
    this.#pause.wake();
    try {
      return await promise;
    } finally {
      this.#skips--;
    }
  }

  /** Keeps `advance` from skipping time for up to `maxMs` of real time, or until the result is disposed. */
  hold(maxMs: number): Disposable {
    const hold = { until: realNow() + maxMs };
    this.#holds.add(hold);
    return {
      [Symbol.dispose]: () => {
        this.#holds.delete(hold);
        this.#pause.wake();
      },
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause.wake();
  }

  async #run(): Promise<void> {
    for (await nextIteration(); !this.#isStopped; await nextIteration()) {
      const pauseUntil = this.#step();
      if (pauseUntil !== undefined) await this.#pause.until(pauseUntil);
    }
    for (const { resolve } of this.#advances) resolve();
  }

  /** Does the next thing. If there is none yet, returns the real time until which to wait. */
  #step(): number | undefined {
    if (this.#tasks.length > 0) {
      const tasks = this.#tasks;
      this.#tasks = [];
      for (const task of tasks) task();
      return undefined;
    }
    const [advance, earliest, now] = [this.#advances[0], this.#timers.earliest, realNow()];
    const timer = earliest !== undefined && earliest.dueAt <= (advance?.until ?? Infinity) ? earliest : undefined;
    const isHurried = advance !== undefined || (this.isSkipping && timer !== undefined);
    const skipsAt = isHurried ? this.#heldUntil(now) : Infinity;
    const firesAt = timer === undefined ? Infinity : this.#realTimeOf(timer);
    if (Math.min(skipsAt, firesAt) > now) return Math.min(skipsAt, firesAt);
    const time = timer?.dueAt ?? advance!.until;
    if (time > this.#now || timer === undefined) {
      this.#now = Math.max(time, this.#now);
      this.#movedAt = now;
      this.#isRunning = skipsAt > now;
    }
    if (timer === undefined) this.#advances.shift()!.resolve();
    else {
      this.#timers.remove(timer);
      timer.fn();
    }
    return undefined;
  }

  #heldUntil(now: number): number {
    let until = now;
    for (const hold of this.#holds) until = Math.max(until, hold.until);
    return until;
  }

  /** When the timer fires if no time is skipped. */
  #realTimeOf({ dueAt, setAt }: Timer): number {
    if (dueAt <= this.#now) return Number.NEGATIVE_INFINITY;
    return Math.max(setAt, this.#movedAt) + Math.max(dueAt - this.#now, this.#isRunning ? 0 : PAUSE_MIN_MS);
  }
}
