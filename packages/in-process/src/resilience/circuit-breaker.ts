import { definedOnly } from '@quorate/patterns/base';
import { CircuitBreaker, type CircuitState, type ResilienceEvent } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { callable, checkOptions, count, fraction, positive, type Rules, runtime, text } from '../platform/options.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { eventsOf, type Guard, guardOf, unwrapFailure } from './guard.ts';

/** Settings of a circuit breaker, for {@link circuitBreaker} and the `breaker` option of `resilient`. */
export interface BreakerOptions {
  /** Name used in errors and events. Default `circuit breaker`. */
  readonly name?: string | undefined;
  /**
   * The circuit opens when at least this fraction of recent calls has failed. The window is the last 100 calls, or the
   * last `callsMin` if that is larger. Default 0.5.
   */
  readonly failureRate?: number | undefined;
  /** Minimum number of calls before `failureRate` applies, at most 1,000,000. Default 20. */
  readonly callsMin?: number | undefined;
  /** The circuit also opens after this many consecutive failures. Disabled by default. */
  readonly failuresInARow?: number | undefined;
  /** How long the circuit stays open before trial calls are allowed, in milliseconds. Default 30,000. */
  readonly openMs?: number | undefined;
  /**
   * Decides whether an error or a failed `Response` counts against the service. By default all do, except calls that
   * were aborted or were rejected before being sent.
   */
  readonly isFailure?: ((failure: unknown) => boolean) | undefined;
  /** Listener for events such as state changes. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

/** Options of {@link circuitBreaker}. */
export interface CircuitBreakerOptions extends BreakerOptions, RuntimeOptions {}

/** A guard with a circuit breaker. Call it with the function to run. */
export interface Breaker extends Guard {
  /** The current state of the circuit. */
  readonly state: CircuitState;
}

const WINDOW_CALLS = 100;
/** Upper bound of `callsMin`. The sliding window uses one byte per call. */
const CALLS_MAX = 1_000_000;

export const BREAKER_RULES: Rules<BreakerOptions> = {
  name: text,
  failureRate: fraction,
  callsMin: (value) =>
    count(value) === undefined && (value as number) <= CALLS_MAX ? undefined : 'an integer from 1 to 1,000,000',
  failuresInARow: count,
  openMs: positive,
  isFailure: callable,
  onEvent: callable,
};

/**
 * Creates a circuit breaker, which stops calling a failing service to give it time to recover. Use one per service.
 *
 * While the circuit is open, calls reject immediately with a `ResilienceError` whose `code` is `circuit-open`. After
 * `openMs`, a few trial calls decide whether it closes again.
 *
 * @example
 * const breaker = circuitBreaker({ name: 'payments', openMs: 10_000 });
 * const response = await breaker(({ signal }) => fetch(url, { signal }));
 */
export function circuitBreaker(options: CircuitBreakerOptions = {}): Breaker {
  checkOptions('circuitBreaker', options, { ...BREAKER_RULES, env: runtime });
  const env = runtimeOf(options);
  const policy = breakerPolicy(env, options);
  const guard = guardOf('circuitBreaker', env, [policy]);
  return Object.defineProperty(guard, 'state', { get: () => policy.state }) as Breaker;
}

export function breakerPolicy(env: Runtime, options: BreakerOptions): CircuitBreaker {
  const { name, failureRate, callsMin, failuresInARow, openMs, isFailure, onEvent } = options;
  return new CircuitBreaker(env, {
    ...definedOnly({ name, failureRate, callsMin, failuresInARow, openMs }),
    window: { calls: Math.max(WINDOW_CALLS, callsMin ?? 0) },
    ...(isFailure === undefined ? {} : { isFailure: (failure) => isFailure(unwrapFailure(failure)) }),
    ...eventsOf(onEvent),
  });
}
