import * as timers from 'node:timers';

/** A test runner may have faked it before anything was loaded. */
const real = <F extends object>(given: F, ofModule: unknown): F =>
  Object.hasOwn(given, 'clock') ? (ofModule as F) : given;

/**
 * The platform's timers as they were when this module was loaded. Tests put others in the place of the global ones and take them back; what
 * belongs to the system and not to an application's time (the end of a turn, a socket's last second, the probe of the event loop) must go on meanwhile.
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
