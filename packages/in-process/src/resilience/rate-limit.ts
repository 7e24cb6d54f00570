import { definedOnly } from '@quorate/patterns/base';
import { RateLimit, type ResilienceEvent } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { callable, checkOptions, count, duration, positive, type Rules, runtime, text } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { eventsOf, type Guard, guardOf } from './guard.ts';

/** Options of {@link rateLimit}. */
export interface RateLimitOptions extends RuntimeOptions {
  /** Name used in errors and events. Default `rate limit`. */
  readonly name?: string | undefined;
  /** Sustained number of calls per second. Default 10. */
  readonly perSecond?: number | undefined;
  /** Number of calls allowed without delay after an idle period. Defaults to `perSecond` rounded down, at least 1. */
  readonly burst?: number | undefined;
  /** Maximum wait, in milliseconds. A call that would wait longer is rejected immediately. Default 30,000. */
  readonly waitMaxMs?: number | undefined;
  /** Listener for the events of this policy. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

const RULES: Rules<RateLimitOptions> = {
  env: runtime,
  name: text,
  perSecond: positive,
  burst: count,
  waitMaxMs: duration,
  onEvent: callable,
};

/**
 * Creates an in-process rate limiter. Calls over the rate are delayed. If the delay would exceed `waitMaxMs`, they
 * reject with a `ResilienceError` whose `code` is `rate-limited`.
 *
 * @example
 * const limited = rateLimit({ perSecond: 5 });
 * const response = await limited(() => fetch(url));
 */
export function rateLimit(options: RateLimitOptions = {}): Guard {
  checkOptions('rateLimit', options, RULES);
  const { name, perSecond = 10, burst = Math.max(1, Math.floor(perSecond)), waitMaxMs = 30_000, onEvent } = options;
  const env = runtimeOf(options);
  const policy = new RateLimit(env, {
    ratePerSecond: perSecond,
    burst,
    waitMaxMs,
    ...definedOnly({ name }),
    ...eventsOf(onEvent),
  });
  return guardOf('rateLimit', env, [policy]);
}
