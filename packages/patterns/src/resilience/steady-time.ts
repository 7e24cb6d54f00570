import { Instant } from '../base/index.ts';
import type { MonotonicClock, Time } from './world.ts';

/** `setTimeout` fires immediately for delays that exceed 31 bits. Stay at half of that limit. */
const TIMER_MAX_MS = 2 ** 30;

/** `setTimeout` truncates both the delay and its own clock to milliseconds, so it can fire up to 2 ms early. */
const EARLY_MS = 2;

/**
 * Wraps the caller's clock and timers for use by policies. The time is always finite and monotonic, and delays can be
 * arbitrarily long, even if the clock is reset or faked and the timers are plain `setTimeout`.
 */
export class SteadyTime {
  readonly #time: Pick<Time, 'clock'> & Partial<Time>;
  readonly #clock: MonotonicClock;
  #last = Instant.of(Number.NEGATIVE_INFINITY);
  /** Offset added to the clock to compensate for backward jumps. */
  #aheadMs = 0;

  constructor(time: Pick<Time, 'clock'> & Partial<Time>) {
    this.#time = time;
    this.#clock = time.clock;
  }

  now(): Instant {
    const now = Instant.of(this.#clock.monotonic() + this.#aheadMs);
    if (!(now >= this.#last && now < Number.POSITIVE_INFINITY)) return this.#odd(now);
    this.#last = now;
    return now;
  }

  /**
   * Handles a bad reading. A non-finite reading leaves the time unchanged. After a backward jump, time continues from
   * its last value.
   */
  #odd(now: number): Instant {
    if (this.#last === Number.NEGATIVE_INFINITY) return Instant.of(0);
    if (Number.isFinite(now)) this.#aheadMs += this.#last - now;
    return this.#last;
  }

  /** The epoch of the timer source. */
  get epoch(): unknown {
    return this.#time.timers?.epoch;
  }

  /**
   * Returns the current time after a timer fired that was set at `setAt` for `when`. If less than half of the delay has
   * elapsed, the timers are assumed to be faked while the clock is not, and the time advances to `when`. Applies only
   * to timer sources with an epoch.
   */
  reached(when: Instant, setAt: number): Instant {
    const now = this.now();
    const earlyMs = when - now;
    if (this.epoch === undefined || !(earlyMs > EARLY_MS && earlyMs > now - setAt)) return now;
    this.#aheadMs += earlyMs;
    return this.now();
  }

  /** Schedules `fn` for a time in the near future. Requires `timers`. */
  at(when: Instant, fn: () => void): Disposable {
    return this.#time.timers!.at(Instant.add(when, -this.#aheadMs), fn);
  }

  /** Schedules `fn` after a delay of any length. Requires `timers`. */
  after(delayMs: number, fn: () => void): Disposable {
    // A timer that is already due cannot fire early, so it needs no correction.
    return delayMs <= 0 ? this.at(this.now(), fn) : new Wait(this, delayMs, fn);
  }

  /** Recent event-loop delay, or 0 if unknown. */
  get lateMs(): number {
    return this.#time.loop?.delayMs() ?? 0;
  }
}

/** A delay that chains several timers if it exceeds the maximum timer duration. */
class Wait implements Disposable {
  readonly #time: SteadyTime;
  readonly #fn: () => void;
  readonly #fired = (): void => this.#fire();
  #when: Instant;
  /** The delay remaining after `#when`. */
  #leftMs: number;
  #timer: Disposable;

  constructor(time: SteadyTime, delayMs: number, fn: () => void) {
    this.#time = time;
    this.#fn = fn;
    this.#when = Instant.add(time.now(), Math.min(delayMs, TIMER_MAX_MS));
    this.#leftMs = delayMs - TIMER_MAX_MS;
    this.#timer = time.at(this.#when, this.#fired);
  }

  #fire(): void {
    const now = this.#time.now();
    if (this.#leftMs > 0) {
      this.#when = Instant.add(now, Math.min(this.#leftMs, TIMER_MAX_MS));
      this.#leftMs -= TIMER_MAX_MS;
      this.#timer = this.#time.at(this.#when, this.#fired);
      return;
    }
    // Wait again if the timer was slightly early. A larger gap means that the clock or the timers are faked; then trust
    // the timers.
    const earlyMs = this.#when - now;
    if (earlyMs > 0 && earlyMs <= EARLY_MS) this.#timer = this.#time.at(Instant.add(this.#when, EARLY_MS), this.#fn);
    else this.#fn();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }
}
