/** Timers for delays of any length. Node.js timers fire immediately if their delay exceeds this limit. */
const LEG_MAX_MS = 2 ** 31 - 1;

/** Like `setTimeout`, for any delay. Cancel it with `clearTimeout`. */
export function after(waitMs: number, act: () => void): NodeJS.Timeout {
  if (waitMs <= LEG_MAX_MS) return setTimeout(act, waitMs);
  let legs = Math.ceil(waitMs / LEG_MAX_MS);
  const timer: NodeJS.Timeout = setTimeout(
    () => {
      legs -= 1;
      if (legs > 0) timer.refresh();
      else act();
    },
    Number.isFinite(legs) ? waitMs / legs : LEG_MAX_MS,
  );
  return timer;
}

/** Like `setInterval`, for any interval. Cancel it with `clearInterval`. */
export function every(intervalMs: number, act: () => void): NodeJS.Timeout {
  const legs = Math.ceil(intervalMs / LEG_MAX_MS);
  if (legs <= 1) return setInterval(act, intervalMs);
  let done = 0;
  return setInterval(
    () => {
      done += 1;
      if (done < legs) return;
      done = 0;
      act();
    },
    Number.isFinite(legs) ? intervalMs / legs : LEG_MAX_MS,
  );
}

/** @throws TypeError if the duration is negative or NaN. */
export function checkDuration(name: string, valueMs: number | undefined): void {
  if (valueMs === undefined || valueMs >= 0) return;
  throw new TypeError(`${name}: expected a non-negative number of milliseconds, got ${valueMs}`);
}

/**
 * `setImmediate`, captured when this module loads. Otherwise a test that installs and removes fake timers would leave
 * connections waiting for a callback that never runs.
 */
export const endOfTurn: (act: () => void) => unknown = globalThis.setImmediate;
