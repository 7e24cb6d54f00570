/**
 * A simulated process for testing policies, with a clock, timers and I/O events. Each event loop iteration runs the due
 * timers and then the I/O events. The loop can be blocked, the clock can be set back, and timers have the limits of
 * `setTimeout`.
 */
import { Instant } from '@quorate/patterns/base';
import type { Time } from '@quorate/patterns/resilience';

/** The longest delay of `setTimeout`. Longer delays overflow and fire after 1 ms. */
const TIMER_MAX_MS = 2 ** 31 - 1;

interface Event {
  readonly at: number;
  readonly fn: () => void;
}

export class SimulatedProcess implements Time {
  /** The true time, which `setClockBack` does not affect. */
  now = 0;
  /** The total time for which the event loop was blocked. */
  busyMs = 0;
  #timers: Event[] = [];
  #arrivals: Event[] = [];
  #clockAheadMs = 1_000_000;

  readonly clock: Time['clock'] = {
    monotonic: () => Instant.of(this.now + this.#clockAheadMs),
  };
  readonly timers: Time['timers'] = {
    at: (when, fn) => {
      const delayMs = when - this.now - this.#clockAheadMs;
      const timer = { at: this.now + (delayMs >= 1 && delayMs <= TIMER_MAX_MS ? delayMs : 1), fn };
      this.#timers.push(timer);
      return {
        [Symbol.dispose]: () => {
          this.#timers = this.#timers.filter((other) => other !== timer);
        },
      };
    },
  };

  arrive(delayMs: number, fn: () => void): void {
    this.#arrivals.push({ at: this.now + delayMs, fn });
  }

  /** Blocks the event loop: time advances, but no timer or event runs. */
  block(ms: number): void {
    this.now += ms;
    this.busyMs += ms;
  }

  setClockBack(ms: number): void {
    this.#clockAheadMs -= ms;
  }

  /** Makes all pending I/O events arrive within a millisecond. */
  flushArrivals(): void {
    this.#arrivals = this.#arrivals.map(({ at, fn }) => ({ at: Math.min(at, this.now + 1), fn }));
  }

  /** The time of the next timer or I/O event. */
  get next(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { at } of this.#timers) if (at < next) next = at;
    for (const { at } of this.#arrivals) if (at < next) next = at;
    return next;
  }

  /** Advances to the next timer or event, but not past `until`, and runs everything that is due. */
  async advance(until: number): Promise<void> {
    this.now = Math.max(this.now, Math.min(until, this.next));
    const due = this.#timers.filter(({ at }) => at <= this.now).sort((a, b) => a.at - b.at);
    for (const timer of due) {
      if (!this.#timers.includes(timer)) continue;
      this.#timers = this.#timers.filter((other) => other !== timer);
      timer.fn();
      await settled();
    }
    const there = this.#arrivals.filter(({ at }) => at <= this.now).sort((a, b) => a.at - b.at);
    this.#arrivals = this.#arrivals.filter(({ at }) => at > this.now);
    for (const { fn } of there) {
      fn();
      await settled();
    }
  }
}

/** Resolves once all pending promise callbacks have run. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
