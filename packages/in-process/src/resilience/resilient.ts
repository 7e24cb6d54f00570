import {
  Bulkhead,
  type Policy,
  RateLimit,
  type ResilienceEvent,
  RetryBudget,
  Timeout,
} from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import {
  callable,
  checkOptions,
  count,
  countOrNone,
  positive,
  type Rules,
  runtime,
  text,
} from '../platform/options.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { BREAKER_RULES, type Breaker, type BreakerOptions, breakerPolicy } from './circuit-breaker.ts';
import { type FallbackHandler, fallbackPolicy } from './fallback.ts';
import { eventsOf, guardOf } from './guard.ts';
import { ATTEMPT_RULES, type AttemptOptions, retryPolicy } from './retry.ts';

/** Options of {@link resilient}. */
export interface ResilientOptions extends AttemptOptions, RuntimeOptions {
  /** Name of the service, used in errors and events. */
  readonly name?: string | undefined;
  /** Timeout of the whole call, including all attempts and delays, in milliseconds. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  /** Timeout of each attempt, in milliseconds. Default 10,000. */
  readonly attemptTimeoutMs?: number | undefined;
  /** Maximum number of concurrent attempts. Unlimited by default. */
  readonly concurrentMax?: number | undefined;
  /** Maximum number of attempts queued because of `concurrentMax`. Further attempts are rejected. Default 1,000. */
  readonly waitersMax?: number | undefined;
  /** Maximum number of attempts per second. Further attempts are delayed. Unlimited by default. */
  readonly perSecond?: number | undefined;
  /** Options of the circuit breaker, or `false` to disable it. Enabled by default. */
  readonly breaker?: BreakerOptions | false | undefined;
  /** Computes a substitute result when the call has failed. None by default. */
  readonly fallback?: FallbackHandler<unknown> | undefined;
  /** Listener for the events of all policies. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

function breaker(value: unknown): string | undefined {
  return value === false || (typeof value === 'object' && value !== null) ? undefined : 'an object or false';
}

const RULES: Rules<ResilientOptions> = {
  ...ATTEMPT_RULES,
  env: runtime,
  name: text,
  timeoutMs: positive,
  attemptTimeoutMs: positive,
  concurrentMax: count,
  waitersMax: countOrNone,
  perSecond: positive,
  breaker,
  fallback: callable,
  onEvent: callable,
};

/**
 * Combines timeouts, retries and a circuit breaker for the calls of this process to one service. Create one per service
 * and reuse it.
 *
 * The policies apply in this order, outermost first: fallback, overall timeout, retry, circuit breaker, rate limit,
 * attempt timeout, bulkhead.
 *
 * @example
 * const stock = resilient({ name: 'stock', timeoutMs: 2_000 });
 * const response = await stock(({ signal }) => fetch(url, { signal }));
 */
export function resilient(options: ResilientOptions = {}): Breaker {
  checkOptions('resilient', options, RULES);
  if (options.breaker) checkOptions('resilient: breaker', options.breaker, BREAKER_RULES);
  const env = runtimeOf(options);
  const { onEvent, breaker: settings = {} } = options;
  const circuit =
    settings === false
      ? undefined
      : breakerPolicy(env, { name: named(options, 'circuit breaker'), onEvent, ...settings });
  const policies = [...aroundAttempts(env, options), ...(circuit ? [circuit] : []), ...aroundEach(env, options)];
  const guard = guardOf('resilient', env, policies);
  return Object.defineProperty(guard, 'state', { get: () => circuit?.state ?? 'closed' }) as Breaker;
}

const named = ({ name }: ResilientOptions, policy: string): string =>
  name === undefined ? policy : `${name}: ${policy}`;

function aroundAttempts(env: Runtime, options: ResilientOptions): Policy[] {
  const { timeoutMs = 30_000, attemptsMax, onEvent, fallback } = options;
  const policies: Policy[] = [];
  if (fallback !== undefined) policies.push(fallbackPolicy(fallback, onEvent));
  if (timeoutMs !== Number.POSITIVE_INFINITY)
    policies.push(new Timeout(env, { timeoutMs, name: named(options, 'timeout'), ...eventsOf(onEvent) }));
  // All callers share one retry budget, so that retries do not multiply the load on a failing service.
  if (attemptsMax !== 1) policies.push(retryPolicy(env, options, new RetryBudget()));
  return policies;
}

function aroundEach(env: Runtime, options: ResilientOptions): Policy[] {
  const { attemptTimeoutMs = 10_000, perSecond, concurrentMax, waitersMax = 1_000, onEvent } = options;
  const policies: Policy[] = [];
  if (perSecond !== undefined)
    policies.push(
      new RateLimit(env, {
        ratePerSecond: perSecond,
        burst: Math.max(1, Math.floor(perSecond)),
        waitMaxMs: Number.POSITIVE_INFINITY,
        name: named(options, 'rate limit'),
        ...eventsOf(onEvent),
      }),
    );
  if (attemptTimeoutMs !== Number.POSITIVE_INFINITY)
    policies.push(
      new Timeout(env, {
        timeoutMs: attemptTimeoutMs,
        name: named(options, 'attempt timeout'),
        ...eventsOf(onEvent),
      }),
    );
  if (concurrentMax !== undefined)
    policies.push(new Bulkhead({ concurrentMax, waitersMax, name: named(options, 'bulkhead'), ...eventsOf(onEvent) }));
  return policies;
}
