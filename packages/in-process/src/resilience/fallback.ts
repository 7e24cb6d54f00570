import { type CallContext, Fallback, type ResilienceEvent } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { abortSignal, callable, checkFunction, checkOptions, type Rules, runtime } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { type Callable, type CallOptions, eventsOf, pipelineOf, unwrapFailure } from './guard.ts';

/** Computes a substitute result. `failure` is the error, or the `Response` with a failure status. */
export type FallbackHandler<T> = (failure: unknown, context: CallContext) => PromiseLike<T> | T;

/** Options of {@link fallback}. */
export interface FallbackOptions extends CallOptions, RuntimeOptions {
  /** Listener for the events of this policy. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

const RULES: Rules<FallbackOptions> = { env: runtime, signal: abortSignal, onEvent: callable };

/**
 * Runs `call`, and returns the result of `handler` if it rejects or returns a `Response` with a failure status such as
 * 503. The handler is not used when the caller aborts.
 *
 * @example
 * const suggestions = await fallback(() => loadSuggestions(user), () => []);
 */
export function fallback<T, U = T>(
  call: Callable<T>,
  handler: FallbackHandler<U>,
  options: FallbackOptions = {},
): Promise<T | U> {
  try {
    checkFunction('fallback', 'call', call);
    checkFunction('fallback', 'handler', handler);
    checkOptions('fallback', options, RULES);
    const policy = fallbackPolicy(handler, options.onEvent);
    return pipelineOf(runtimeOf(options), [policy]).run<T | U>(call, options);
  } catch (error) {
    return Promise.reject(error);
  }
}

export function fallbackPolicy(handler: FallbackHandler<unknown>, onEvent: FallbackOptions['onEvent']): Fallback {
  return new Fallback({ answer: (failure, context) => handler(unwrapFailure(failure), context), ...eventsOf(onEvent) });
}
