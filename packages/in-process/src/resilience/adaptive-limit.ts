import { definedOnly } from '@quorate/patterns/base';
import { GradientLimit, LimitConcurrency, type ResilienceEvent } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { callable, checkOptions, count, countOrNone, type Rules, runtime, text } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { eventsOf, type Guard, guardOf } from './guard.ts';

/** Options of {@link adaptiveLimit}. */
export interface AdaptiveLimitOptions extends RuntimeOptions {
  /** Name used in errors and events. Default `concurrency limit`. */
  readonly name?: string | undefined;
  /** Upper bound of the limit. Default 200. */
  readonly concurrentMax?: number | undefined;
  /** Maximum number of queued calls. Further calls are rejected. Default 1,000. */
  readonly waitersMax?: number | undefined;
  /** Listener for the events of this policy. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

/** An adaptive concurrency limiter. Call it with the function to run. */
export interface AdaptiveLimit extends Guard {
  /** The current concurrency limit. */
  readonly limit: number;
  /** The number of calls in flight. */
  readonly running: number;
}

const RULES: Rules<AdaptiveLimitOptions> = {
  env: runtime,
  name: text,
  concurrentMax: count,
  waitersMax: countOrNone,
  onEvent: callable,
};
const INITIAL = 20;
const MAX = 200;

/**
 * Creates a concurrency limiter that adapts to the latency of a service. The limit starts at 20, falls when calls get
 * slower, and rises while they do not.
 *
 * Calls over the limit are queued. When the queue is full, they reject with a `ResilienceError` whose `code` is
 * `limit-reached`.
 *
 * @example
 * const limiter = adaptiveLimit({ concurrentMax: 100 });
 * const response = await limiter(({ signal }) => fetch(url, { signal }));
 */
export function adaptiveLimit(options: AdaptiveLimitOptions = {}): AdaptiveLimit {
  checkOptions('adaptiveLimit', options, RULES);
  const { name, concurrentMax: max = MAX, waitersMax = 1_000, onEvent } = options;
  const env = runtimeOf(options);
  const policy = new LimitConcurrency(env, {
    limit: new GradientLimit({ initial: Math.min(INITIAL, max), min: 1, max }),
    waitersMax,
    ...definedOnly({ name }),
    ...eventsOf(onEvent),
  });
  return Object.defineProperties(guardOf('adaptiveLimit', env, [policy]), {
    limit: { get: () => policy.limit },
    running: { get: () => policy.running },
  }) as AdaptiveLimit;
}
