/** The real clock and timers, captured at load time so that a test's fake timers do not stop a sandbox. */
import { hrtime } from 'node:process';
import * as timers from 'node:timers';
import type { TimeEnv } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';

const { setTimeout, clearTimeout, setImmediate } = timers;
const { bigint: nanoseconds } = hrtime;
/** Node.js runs a longer timeout immediately. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

export const realNow = (): Instant => Instant.of(Number(nanoseconds()) / 1e6);

/** Its timers may fire early, so their callers must look at the clock again. */
export const realTime: TimeEnv = {
  clock: { monotonic: realNow },
  timers: {
    at(when: Instant, fn: () => void): Disposable {
      const timeout = setTimeout(fn, Math.min(when - realNow(), TIMEOUT_MAX_MS));
      return { [Symbol.dispose]: () => clearTimeout(timeout) };
    },
  },
};

/** Resolves when all pending promise callbacks have run. */
export const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
