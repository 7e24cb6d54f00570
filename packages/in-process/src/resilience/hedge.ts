import { Hedge, type Pipeline, type ResilienceEvent } from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import { abortSignal, callable, checkFunction, count, duration, type Rules, runtime } from '../platform/options.ts';
import type { RuntimeOptions } from '../platform/runtime.ts';
import { type Callable, type CallOptions, eventsOf, pipelineOf } from './guard.ts';
import { PipelineCache } from './pipeline-cache.ts';

/** Options of {@link hedge}. */
export interface HedgeOptions extends CallOptions, RuntimeOptions {
  /** Delay before the next attempt starts, in milliseconds. Choose a high percentile of the latency. Default 100. */
  readonly afterMs?: number | undefined;
  /** Maximum number of attempts, including the first. Default 2. */
  readonly attemptsMax?: number | undefined;
  /** Listener for the events of this policy. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

const RULES: Rules<HedgeOptions> = {
  env: runtime,
  afterMs: duration,
  attemptsMax: count,
  signal: abortSignal,
  onEvent: callable,
};

const pipelines: PipelineCache<HedgeOptions, Pipeline> = new PipelineCache('hedge', RULES, (options, env) => {
  const { afterMs = 100, attemptsMax = 2, onEvent } = options;
  return pipelineOf(
    env,
    attemptsMax === 1 ? [] : [new Hedge(env, { after: { ms: afterMs }, attemptsMax, ...eventsOf(onEvent) })],
  );
});

/**
 * Sends a hedged request: if `call` is slow, starts it again and returns the first successful result. The signals of
 * the other attempts are aborted. Use it only for idempotent calls.
 *
 * @example
 * const response = await hedge(({ signal }) => fetch(url, { signal }), { afterMs: 200 });
 */
export function hedge<T>(call: Callable<T>, options: HedgeOptions = {}): Promise<T> {
  try {
    checkFunction('hedge', 'call', call);
    return pipelines.of(options).run(call, options);
  } catch (error) {
    return Promise.reject(error);
  }
}
