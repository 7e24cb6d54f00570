import { definedOnly } from '@quorate/patterns/base';
import { type Pipeline, type ResilienceEvent, Timeout } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { abortSignal, callable, checkFunction, positive, type Rules, runtime, text } from '../platform/options.ts';
import type { RuntimeOptions } from '../platform/runtime.ts';
import { type Callable, type CallOptions, eventsOf, pipelineOf } from './guard.ts';
import { PipelineCache } from './pipeline-cache.ts';

/** Options of {@link timeout}. */
export interface TimeoutOptions extends CallOptions, RuntimeOptions {
  /** Name used in errors and events. Default `timeout`. */
  readonly name?: string | undefined;
  /** Listener for the events of this policy. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

interface Timed extends TimeoutOptions {
  readonly timeoutMs: number;
}

const RULES: Rules<Timed> = {
  timeoutMs: positive,
  env: runtime,
  signal: abortSignal,
  name: text,
  onEvent: callable,
};

const pipelines: PipelineCache<Timed, Pipeline> = new PipelineCache(
  'timeout',
  RULES,
  ({ timeoutMs, name, onEvent }, env) =>
    pipelineOf(
      env,
      timeoutMs === Number.POSITIVE_INFINITY
        ? []
        : [new Timeout(env, { timeoutMs, ...definedOnly({ name }), ...eventsOf(onEvent) })],
    ),
);

/**
 * Runs `call` with a timeout in milliseconds. When it expires, the call's signal is aborted and the promise rejects
 * with a `ResilienceError` whose `code` is `timed-out`. The operation may still have taken effect.
 *
 * @example
 * const response = await timeout(({ signal }) => fetch(url, { signal }), 2_000);
 */
export function timeout<T>(call: Callable<T>, timeoutMs: number, options: TimeoutOptions = {}): Promise<T> {
  try {
    checkFunction('timeout', 'call', call);
    // Option validation accepts undefined as "use the default", but this argument has no default.
    if (timeoutMs === undefined)
      throw new TypeError(`timeout: timeoutMs must be ${positive(timeoutMs)}, not undefined`);
    return pipelines.of({ ...options, timeoutMs }).run(call, options);
  } catch (error) {
    return Promise.reject(error);
  }
}
