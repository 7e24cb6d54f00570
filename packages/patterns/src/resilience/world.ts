import type { Instant } from '../base/index.ts';

/** A clock that never goes backwards and has an arbitrary origin. `clock` from `@quorate/env` implements it. */
export interface MonotonicClock {
  monotonic(): Instant;
}

/**
 * Schedules callbacks. `at` calls `fn` once, never before `when` and never synchronously. Dispose the result to cancel.
 * `timers` from `@quorate/env` implements it.
 */
export interface TimerSource {
  at(when: Instant, fn: () => void): Disposable;
  /** Changes when pending timers have been discarded, for example because a test installed fake timers. */
  readonly epoch?: unknown;
}

/** Reports the worst recent event-loop delay. `loop` from `@quorate/env` implements it. */
interface EventLoopDelay {
  delayMs(): number;
}

/** The clock and timers that policies use. `Env` from `@quorate/env` implements it. */
export interface Time {
  readonly clock: MonotonicClock;
  readonly timers: TimerSource;
  /** Used to distinguish slow calls from a blocked event loop. */
  readonly loop?: EventLoopDelay;
}

/** A uniform number in [0, 1). */
export type RandomNumber = () => number;
