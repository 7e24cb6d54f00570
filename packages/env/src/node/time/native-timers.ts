import * as timers from 'node:timers';

/** Falls back to the `node:timers` function if a test runner faked the global one before this module was loaded. */
const real = <F extends object>(given: F, ofModule: unknown): F =>
  Object.hasOwn(given, 'clock') ? (ofModule as F) : given;

/**
 * The real timer functions, captured at load time. Internal work (the end of an event loop iteration, socket linger,
 * the event loop probe) must continue while a test has installed fake timers.
 */
export const native: Readonly<
  Pick<typeof globalThis, 'setTimeout' | 'clearTimeout' | 'setInterval' | 'clearInterval' | 'setImmediate'>
> = {
  setTimeout: real(globalThis.setTimeout, timers.setTimeout),
  clearTimeout: real(globalThis.clearTimeout, timers.clearTimeout),
  setInterval: real(globalThis.setInterval, timers.setInterval),
  clearInterval: real(globalThis.clearInterval, timers.clearInterval),
  setImmediate: real(globalThis.setImmediate, timers.setImmediate),
};
