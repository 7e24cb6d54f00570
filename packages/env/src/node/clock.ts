import { performance as ofModule } from 'node:perf_hooks';
import { Instant, WallTime } from '@quorate/patterns/base';
import type { Clock, EventLoop } from '../clock.ts';
import { native } from './native-timers.ts';
import { SleepWatch } from './sleep.ts';

type Intervals = Pick<typeof globalThis, 'setInterval' | 'clearInterval'>;

/** That of Vitest, Jest and Sinon: it began at zero, and goes with their timers. */
export const hasFakeClock = (): boolean => 'clock' in performance;

const platform = hasFakeClock() ? ofModule : performance;
const platformNow = platform.now;
/** What is added to the platform's time: faked time that went on faster before, and what the machine slept. */
let aheadMs = 0;

const sleep = new SleepWatch(() => platformNow.call(platform));
/** Looked whether the machine slept, in this turn of the event loop: it is between two turns that a process sleeps. */
let hasLooked = false;
/** Nothing else keeps the process alive, and looking must not either. */
const ending = endingOfProcess();
const nextTurn = (): void => {
  hasLooked = false;
};

/** One for all copies of this module, which test runners and hot reloading make. */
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

/** Before the first reading of a turn, so that nobody takes a deadline for one that is to come which the machine has slept over. */
function glance(): void {
  aheadMs += sleep.glance();
  if (ending.isNear) return;
  hasLooked = true;
  native.setImmediate(nextTurn);
}

/** To be called now and then. Finds also a sleep that the wall clock did not give away. */
export function countSleep(): void {
  aheadMs += sleep.look();
}

/** Time that a test let pass by firing timers, and did not put on the clock: as with `mock.timers` of `node:test`, which leave `performance` as it is. */
export function countFaked(ms: number): void {
  if (ms > 0 && performance.now === platformNow && faked === undefined) aheadMs += ms;
}

/** What a test has put in the place of the platform's `now`, and what is added to it. */
interface Faked {
  /** Its clock, where it has one: a spy may stand before its `now`. */
  readonly source: unknown;
  /** Whole, so that a test which advances by just the time of a timer reaches it. */
  readonly aheadMs: number;
  /** At its last reading, and the platform's time then. */
  shownMs: number;
  readAtMs: number;
}
let faked: Faked | undefined;

/**
 * The monotonic time of this process. Faked timers begin at zero again, and the platform's time comes back with them gone: neither takes the instants back, since a
 * deadline of before would then seem far away, and one of meanwhile long past. Each reading looks for a fake, but only the readings of one keep account.
 */
export function monotonicNow(): Instant {
  const { now } = performance;
  if (now !== platformNow || faked !== undefined) return Instant.of(fakedNow(now));
  if (!hasLooked) glance();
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
  // A mock may give nothing. Sums of such fractions are exact.
  const shownMs = Math.round((performance.now() ?? 0) * 1024) / 1024;
  const source: unknown = Reflect.get(performance, 'clock') ?? now;
  // `clearAllTimers()` sets its clock back to zero.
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
  /** Counts the time that the machine slept. */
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
 * How late a probe timer was, at its worst within the last one to two windows. A probe that is overdue at the moment of the
 * question counts too: right after a stall the first message may be handled before the probe runs, and that is when a
 * failure detector asks.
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

  /** `probed` is called after each probe: every 100 ms, unless the loop is blocked. Once `isIdle` says so, there is none until `wake`. */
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
      // Before the clock is read: a test runner may have taken the globals away.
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
