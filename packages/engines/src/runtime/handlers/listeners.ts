/** Wraps the application's callbacks that are not handlers, so that their failures become warnings. */
import { callListener, reasonOf } from '@quorate/patterns/base';
import type { Delay } from '../async/retry.ts';
import { inThisAsyncContext, withoutAsyncContext } from '../process/async-context.ts';
import { checkFrom, clampDuration } from '../validation/arguments.ts';
import type { WarningCode, Warnings } from '../warnings.ts';

/**
 * Returns a function that calls `listener` in the current async context, and never throws. Call this where the
 * application declares the listener, because timers and connections are shared with other requests.
 *
 * @param what The listener, such as `onChange of settings shop`.
 */
export function guardedListener<A extends unknown[]>(
  warnings: Warnings,
  what: string,
  listener: ((...args: A) => unknown) | undefined,
): (...args: A) => void {
  if (listener === undefined) return () => {};
  const report = (error: unknown): void =>
    warnings.emit('QUORATE_LISTENER', `${what} failed: ${reasonOf(error)}`, error);
  return inThisAsyncContext((...args: A) => callListener(() => listener(...args), report));
}

/**
 * Returns a function that calls the application's `retryDelayMs` without an async context. It falls back on
 * `defaultDelayMs` if that throws or returns no duration.
 *
 * @param owner Such as `queue emails`.
 */
export function guardedDelay(
  warnings: Warnings,
  code: WarningCode,
  owner: string,
  retryDelayMs: ((failures: number, error: unknown) => number) | undefined,
  defaultDelayMs: Delay,
): Delay {
  if (retryDelayMs === undefined) return defaultDelayMs;
  return (failures, error) => {
    try {
      const delayMs: unknown = withoutAsyncContext(retryDelayMs, failures, error);
      if (delayMs instanceof Promise) delayMs.catch(() => {});
      return clampDuration(checkFrom('its result', delayMs as number, 0));
    } catch (problem) {
      const message = `retryDelayMs of ${owner} failed, so the default delay is used: ${reasonOf(problem)}`;
      warnings.once(code, message, { key: `delay ${owner}`, error: problem });
      return defaultDelayMs(failures, error);
    }
  };
}
