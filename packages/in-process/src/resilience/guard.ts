/** Types and helpers shared by the functions that wrap a call, such as `retry` and `bulkhead`. */
import {
  type CallContext,
  FailedAnswer,
  type FailureIn,
  failedResponse,
  Pipeline,
  type Policy,
  type ResilienceEvent,
} from '@quorate/patterns/resilience';
import { channelOf, type OnEvent } from '../platform/events.ts';
import { GLOBALS } from '../platform/globals.ts';
import { abortSignal, checkFunction, checkOptions, type Rules } from '../platform/options.ts';
import type { Runtime } from '../platform/runtime.ts';

/** The operation to run, such as a `fetch` or a query. `context.signal` aborts when its result is no longer needed. */
export type Callable<T> = (context: CallContext) => PromiseLike<T> | T;

/** Options of a single call. */
export interface CallOptions {
  /** Cancels the call, whether it is queued, running or waiting to retry. It then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Runs `call` under a policy, such as a rate limit, and returns its result. */
export type Guard = <T>(call: Callable<T>, options?: CallOptions) => Promise<T>;

export const CALL_RULES: Rules<CallOptions> = { signal: abortSignal };

const failureInGlobals: FailureIn = (answer) => failedResponse(answer, GLOBALS.clock.wall);

/**
 * Builds a pipeline that treats a `Response` with a failure status as a failure. If no policy recovers from it, the
 * caller receives that `Response`.
 */
export function pipelineOf(env: Runtime, policies: readonly Policy[]): Pipeline {
  const failureIn =
    env === GLOBALS ? failureInGlobals : (answer: unknown) => failedResponse(answer, () => env.clock.wall());
  return new Pipeline(policies, { failureIn });
}

export function guardOf(functionName: string, env: Runtime, policies: readonly Policy[]): Guard {
  const pipeline = pipelineOf(env, policies);
  return (call, options) => {
    try {
      checkFunction(functionName, 'call', call);
      if (options !== undefined) checkOptions(functionName, options, CALL_RULES);
      return pipeline.run(call, options);
    } catch (error) {
      return Promise.reject(error);
    }
  };
}

/** Returns a failure as user callbacks see it: the error, or the `Response` that the pipeline has wrapped. */
export const unwrapFailure = (failure: unknown): unknown =>
  failure instanceof FailedAnswer ? failure.answer : failure;

/** Converts an `onEvent` listener to the `events` option of a policy. Spread the result into the policy's options. */
export function eventsOf(onEvent: OnEvent<ResilienceEvent> | undefined): {
  readonly events?: { readonly hasSubscribers: true; publish(event: ResilienceEvent): void };
} {
  if (onEvent === undefined) return {};
  const events = channelOf((event: ResilienceEvent) =>
    onEvent('error' in event ? { ...event, error: unwrapFailure(event.error) } : event),
  );
  return events === undefined ? {} : { events };
}
