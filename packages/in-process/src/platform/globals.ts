/**
 * The default clock, timers and randomness, for browsers, workers, Node.js, Deno and Bun. Globals are looked up on each
 * use, because tests may install fakes after this module has loaded.
 */
import type { Env, RandomStream } from '@quorate/env';
import { Instant, WallTime } from '@quorate/patterns/base';

/** The longest delay `setTimeout` supports. With a longer one, the timer fires immediately. */
const DELAY_MAX_MS = 2 ** 31 - 1;

class GlobalTimer implements Disposable {
  #handle: ReturnType<typeof setTimeout> | undefined;
  /** Captured when the timer is created, because the real `clearTimeout` cannot cancel a fake timer, and vice versa. */
  readonly #clear: typeof clearTimeout = globalThis.clearTimeout;

  constructor(delayMs: number, fn: () => void) {
    this.#arm(delayMs, fn);
  }

  /** Lets the process exit while this timer is pending, in runtimes that support it. */
  unref(): void {
    (this.#handle as { unref?: () => void } | undefined)?.unref?.();
  }

  [Symbol.dispose](): void {
    const clear = this.#clear;
    clear(this.#handle);
  }

  #arm(delayMs: number, fn: () => void): void {
    if (delayMs <= DELAY_MAX_MS) this.#handle = setTimeout(fn, delayMs);
    else if (delayMs < Number.POSITIVE_INFINITY)
      this.#handle = setTimeout(() => this.#arm(delayMs - DELAY_MAX_MS, fn), DELAY_MAX_MS);
  }
}

/** The most bytes that one call of `getRandomValues` can fill. */
const RANDOM_BYTES_MAX = 65_536;

const random: RandomStream = {
  uint32: () => Math.floor(Math.random() * 2 ** 32),
  float: () => Math.random(),
  below: (bound) => Math.floor(Math.random() * bound),
  fill(target) {
    for (let at = 0; at < target.length; at += RANDOM_BYTES_MAX)
      crypto.getRandomValues(target.subarray(at, at + RANDOM_BYTES_MAX) as Uint8Array<ArrayBuffer>);
    return target;
  },
};

export const GLOBALS: Pick<Env, 'clock' | 'timers' | 'random'> & { readonly timers: { readonly epoch: unknown } } = {
  clock: {
    monotonic: () => Instant.of(performance.now()),
    wall: () => WallTime.of(Date.now()),
  },
  timers: {
    at: (when, fn) => new GlobalTimer(Math.max(0, Math.ceil(when - performance.now())), fn),
    // Changes when a test installs or removes fake timers, which tells shared timers that they must be set again.
    get epoch() {
      return globalThis.setTimeout;
    },
  },
  random: { stream: () => random },
};
