import { performance as ofModule } from 'node:perf_hooks';
import { Instant, WallTime } from '@quorate/patterns/base';
import type { Clock, EventLoop } from '../../clock.ts';
import { native } from './native-timers.ts';
import { SuspendDetector } from './suspend.ts';

type Intervals = Pick<typeof globalThis, 'setInterval' | 'clearInterval'>;

/** Detects the fake `performance` of Vitest, Jest and Sinon, which starts at zero and advances with their timers. */
export const hasFakeClock = (): boolean => 'clock' in performance;

const platform = hasFakeClock() ? ofModule : performance;
const platformNow = platform.now;
/** Offset added to the platform's time. It accumulates time skipped by fake timers and time spent suspended. */
let aheadMs = 0;

const sleep = new SuspendDetector(() => platformNow.call(platform));
/** Whether this event loop iteration has checked for a suspend. Once is enough: suspends happen between iterations. */
let hasChecked = false;
/** Set once the process is about to exit, so that the suspend check does not keep it alive. */
const ending = endingOfProcess();
const nextTurn = (): void => {
  hasChecked = false;
};

/** Shares one `beforeExit` listener among the copies of this module that test runners and hot reloading create. */
function endingOfProcess(): { isNear: boolean } {
  const key = Symbol.for('quorate.ending');
  const found: { isNear: boolean } | undefined = Reflect.get(process, key);
  if (found !== undefined) return found;
  const made = { isNear: false };
  Reflect.defineProperty(process, key, { value: made });
  process.on('beforeExit', () => {
    made.isNear = true;
  });
  return made;
}

/**
 * Checks for a suspend before the first clock reading of an event loop iteration, so that the reading includes the time
 * spent suspended.
 */
function quickCheck(): void {
  aheadMs += sleep.quickCheck();
  if (ending.isNear) return;
  hasChecked = true;
  native.setImmediate(nextTurn);
}

/** Checks for a suspend, including one that the wall clock did not reveal. Call this periodically. */
export function checkSuspend(): void {
  aheadMs += sleep.check();
}

/**
 * Adds time that a test skipped by firing timers without advancing `performance`, as `node:test`'s `mock.timers` does.
 */
export function countFaked(ms: number): void {
  if (ms > 0 && performance.now === platformNow && faked === undefined) aheadMs += ms;
}

/** The state of a fake `performance.now` installed by a test. */
interface Faked {
  /** Identifies the fake by its clock object if it has one, because a spy may wrap its `now`. */
  readonly source: unknown;
  /** Offset added to the fake time. An integer, so that advancing by exactly a timer's delay reaches its deadline. */
  readonly aheadMs: number;
  /** The fake time at the last reading. `readAtMs` is the real time of that reading. */
  shownMs: number;
  readAtMs: number;
}
let faked: Faked | undefined;

/**
 * Returns the monotonic time of this process. It never decreases, even when a test installs fake timers (which restart
 * at zero) or removes them. Otherwise existing deadlines would suddenly be far away or long past. Every call checks for
 * a fake clock, but the bookkeeping runs only when there is one.
 */
export function monotonicNow(): Instant {
  const { now } = performance;
  if (now !== platformNow || faked !== undefined) return Instant.of(fakedNow(now));
  if (!hasChecked) quickCheck();
  return Instant.of(platform.now() + aheadMs);
}

function fakedNow(now: () => number): number {
  const realMs = platformNow.call(platform);
  const lastMs = faked === undefined ? realMs + aheadMs : faked.shownMs + faked.aheadMs;
  if (now === platformNow) {
    aheadMs = Math.max(0, lastMs - faked!.readAtMs);
    faked = undefined;
    return realMs + aheadMs;
  }
  // A mock may return undefined. Round to 1/1024 ms so that floating-point sums are exact.
  const shownMs = Math.round((performance.now() ?? 0) * 1024) / 1024;
  const source: unknown = Reflect.get(performance, 'clock') ?? now;
  // `clearAllTimers()` resets the fake clock to zero.
  if (faked === undefined || faked.source !== source || shownMs < faked.shownMs)
    faked = {
      source,
      aheadMs: Math.ceil(lastMs) - (hasFakeClock() && shownMs > 0 ? 0 : shownMs),
      shownMs,
      readAtMs: realMs,
    };
  faked.shownMs = shownMs;
  faked.readAtMs = realMs;
  return shownMs + faked.aheadMs;
}

export class NodeClock implements Clock {
  /** Includes time during which the machine was suspended. */
  monotonic(): Instant {
    return monotonicNow();
  }

  wall(): WallTime {
    return WallTime.of(Date.now());
  }
}

const PROBE_INTERVAL_MS = 100;
const WINDOW_MS = 500;

/**
 * Measures event loop delay as the maximum lateness of a probe timer over the last one or two windows. A probe that is
 * currently overdue also counts: after a stall, a failure detector may ask for the delay before the probe has run.
 */
export class NodeEventLoop implements EventLoop, Disposable {
  readonly #clock: Clock;
  readonly #platform: Intervals;
  readonly #probed: (() => void) | undefined;
  readonly #isIdle: (() => boolean) | undefined;
  #probe: ReturnType<typeof setInterval> | undefined;
  #isDisposed = false;
  #expectedAt = 0;
  #windowEndsAt = 0;
  #worstMs = 0;
  #worstBeforeMs = 0;

  /** `probed` is called after each probe, every 100 ms. When `isIdle` returns true, probing stops until `wake`. */
  constructor(clock: Clock, platform: Intervals = globalThis, probed?: () => void, isIdle?: () => boolean) {
    this.#clock = clock;
    this.#platform = platform;
    this.#probed = probed;
    this.#isIdle = isIdle;
    this.wake();
  }

  wake(): void {
    if (this.#probe !== undefined || this.#isDisposed) return;
    const now = this.#clock.monotonic();
    this.#expectedAt = now + PROBE_INTERVAL_MS;
    this.#windowEndsAt = now + WINDOW_MS;
    this.#probe = this.#platform.setInterval(() => {
      // Check before reading the clock, because a test runner may already have torn down the globals.
      if (this.#isIdle?.()) return this.#rest();
      this.#observe();
      this.#probed?.();
    }, PROBE_INTERVAL_MS);
    this.#probe.unref();
  }

  delayMs(): number {
    const overdueMs = this.#clock.monotonic() - this.#expectedAt;
    return Math.max(0, overdueMs, this.#worstMs, this.#worstBeforeMs);
  }

  #observe(): void {
    const now = this.#clock.monotonic();
    if (now >= this.#windowEndsAt) {
      this.#worstBeforeMs = this.#worstMs;
      this.#worstMs = 0;
      this.#windowEndsAt = now + WINDOW_MS;
    }
    this.#worstMs = Math.max(this.#worstMs, now - this.#expectedAt);
    this.#expectedAt = now + PROBE_INTERVAL_MS;
  }

  #rest(): void {
    this.#platform.clearInterval(this.#probe);
    this.#probe = undefined;
    this.#expectedAt = Number.POSITIVE_INFINITY;
    this.#worstMs = 0;
    this.#worstBeforeMs = 0;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#platform.clearInterval(this.#probe);
  }
}
