import type { Instant, WallTime } from '@quorate/patterns/base';

export interface Clock {
  /**
   * Monotonic time in milliseconds from an arbitrary origin, fractional where the platform allows. It never decreases,
   * and it keeps advancing while the machine is suspended.
   */
  monotonic(): Instant;
  /** Wall-clock time, which can jump in either direction. Use it only for display and human-readable timestamps. */
  wall(): WallTime;
}

export interface Timers {
  /**
   * Calls `fn` once, at `when` or later. If `when` is in the past, `fn` runs as soon as possible but never
   * synchronously. Dispose the result to cancel the timer; disposing it after it has fired has no effect.
   */
  at(when: Instant, fn: () => void): Disposable;
  /** Like `at`, but the timer does not keep the process alive. Only an environment with a real process has it. */
  inBackground?(when: Instant, fn: () => void): Disposable;
}

export interface Tasks {
  /**
   * Calls `fn` after all input of the current event loop iteration has been handled. Drivers use this to batch work. It
   * cannot be cancelled.
   */
  defer(fn: () => void): void;
}

export interface EventLoop {
  /** The maximum event loop delay during roughly the last second, in milliseconds. */
  delayMs(): number;
}
