/** Delays and timeouts on the timers of an `Env`. None of them leaves a timer or a listener behind. */
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import type { Clock, Timers } from '../clock.ts';

/** The parts of an `Env` that measure and wait for time. */
export interface TimeEnv {
  /** Only the monotonic time is read. */
  readonly clock: Pick<Clock, 'monotonic'>;
  /** The timers, which follow that clock. */
  readonly timers: Timers;
}

type Signals = readonly (AbortSignal | undefined)[];

/** Calls `callback` once after `ms`. Dispose the result to cancel it. */
export function after(env: TimeEnv, ms: number, callback: () => void): Disposable {
  return env.timers.at(Instant.add(env.clock.monotonic(), ms), callback);
}

/** Resolves after `ms`, or rejects with the reason of the first signal that aborts. */
export function sleep(env: TimeEnv, ms: number, ...signals: Signals): Promise<void> {
  const slept = sleepUnlessAborted(env, ms, ...signals);
  if (signals.length === 0) return slept;
  return slept.then(() => {
    for (const signal of signals) signal?.throwIfAborted();
  });
}

/** Resolves after `ms`, or as soon as one of `signals` aborts. */
export function sleepUnlessAborted(env: TimeEnv, ms: number, ...signals: Signals): Promise<void> {
  return new Promise((resolve) => {
    if (signals.some((signal) => signal?.aborted)) return resolve();
    const listener = {
      handleEvent(): void {
        timer[Symbol.dispose]();
        for (const signal of signals) offAbort(signal, listener);
        resolve();
      },
    };
    const timer = after(env, ms, listener.handleEvent);
    for (const signal of signals) onAbort(signal, listener);
  });
}

/** Settles like `call`, or rejects with the result of `timedOut` after `timeoutMs`. The call is not cancelled. */
export function withTimeout<T>(
  env: TimeEnv,
  timeoutMs: number,
  call: () => Promise<T>,
  timedOut: (deadline: Instant) => unknown,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const deadline = Instant.add(env.clock.monotonic(), timeoutMs);
    const timer = env.timers.at(deadline, () => reject(timedOut(deadline)));
    const succeed = (value: T): void => {
      timer[Symbol.dispose]();
      resolve(value);
    };
    const fail = (error: unknown): void => {
      timer[Symbol.dispose]();
      reject(error);
    };
    try {
      Promise.resolve(call()).then(succeed, fail);
    } catch (error) {
      fail(error);
    }
  });
}

/** Waits for `work`, but no longer than `ms`. Rejects only if `work` does so in time. */
export async function waitAtMost(env: TimeEnv, ms: number, work: Promise<unknown>): Promise<void> {
  let timer: Disposable | undefined;
  const over = new Promise<void>((resolve) => {
    timer = after(env, ms, resolve);
  });
  try {
    await Promise.race([work, over]);
  } finally {
    timer?.[Symbol.dispose]();
  }
}
