/** The longest delay that Node.js timers support. With a longer one, they fire immediately. */
const DELAY_MAX_MS = 2 ** 31 - 1;

/** Like `setTimeout`, for any delay. Cancel it with `clearTimeout`. */
export function after(waitMs: number, act: () => void): NodeJS.Timeout {
  if (waitMs <= DELAY_MAX_MS) return setTimeout(act, waitMs);
  let periods = Math.ceil(waitMs / DELAY_MAX_MS);
  const timer: NodeJS.Timeout = setTimeout(
    () => {
      periods -= 1;
      if (periods > 0) timer.refresh();
      else act();
    },
    Number.isFinite(periods) ? waitMs / periods : DELAY_MAX_MS,
  );
  return timer;
}

/** Like `setInterval`, for any interval. Cancel it with `clearInterval`. */
export function every(intervalMs: number, act: () => void): NodeJS.Timeout {
  const periods = Math.ceil(intervalMs / DELAY_MAX_MS);
  if (periods <= 1) return setInterval(act, intervalMs);
  let done = 0;
  return setInterval(
    () => {
      done += 1;
      if (done < periods) return;
      done = 0;
      act();
    },
    Number.isFinite(periods) ? intervalMs / periods : DELAY_MAX_MS,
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

/** Resolves after the slices that are already waiting, each of which gets its own event loop iteration. */
let lastSlice: Promise<void> = Promise.resolve();

/**
 * Runs a generator that yields between slices, and resolves with its result, or with undefined once `isWanted` returns
 * false. All such work in the process shares one slice per event loop iteration.
 */
export async function runInSlices<T>(work: Generator<undefined, T>, isWanted: () => boolean): Promise<T | undefined> {
  for (;;) {
    lastSlice = lastSlice.then(() => new Promise<void>((resolve) => endOfTurn(resolve)));
    await lastSlice;
    if (!isWanted()) return undefined;
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
