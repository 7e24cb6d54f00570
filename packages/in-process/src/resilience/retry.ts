import {
  type AttemptBudget,
  type GiveUpReason,
  isTransient,
  type Pipeline,
  type Policy,
  pushbackMs,
  type ResilienceEvent,
  Retry,
  retryAfterMs,
  Timeout,
} from '@quorate/patterns/resilience';
import type { OnEvent } from '../platform/events.ts';
import {
  abortSignal,
  callable,
  checkFunction,
  count,
  duration,
  positive,
  type Rules,
  runtime,
  text,
} from '../platform/options.ts';
import type { Runtime, RuntimeOptions } from '../platform/runtime.ts';
import { type Callable, type CallOptions, eventsOf, pipelineOf, unwrapFailure } from './guard.ts';
import { PipelineCache } from './pipeline-cache.ts';
import { RetriesExhaustedError } from './retries-exhausted-error.ts';

/** Options that control the number of attempts and the backoff between them. */
export interface AttemptOptions {
  /** Maximum number of attempts, including the first. Default 3. */
  readonly attemptsMax?: number | undefined;
  /**
   * Base delay of the exponential backoff, in milliseconds. The first retry waits a random time up to this value, and
   * the bound doubles with each retry. Default 100.
   */
  readonly delayMs?: number | undefined;
  /** Maximum delay, in milliseconds. If `Retry-After` asks for more, the call is not retried. Default 20,000. */
  readonly delayMaxMs?: number | undefined;
  /**
   * Decides whether an error or a failed `Response` is retried. By default these are: connection errors, timeouts, the
   * statuses 408, 429, 502, 503 and 504, and unclassified errors other than programming errors such as `TypeError`.
   */
  readonly isRetryable?: ((failure: unknown, attempt: number) => boolean) | undefined;
  /**
   * HTTP method of the request. With `POST` or `PATCH`, only failures that cannot have had an effect are retried:
   * status 429 and refused connections. Default `GET`.
   */
  readonly method?: string | undefined;
}

/** Options of {@link retry}. */
export interface RetryOptions extends AttemptOptions, CallOptions, RuntimeOptions {
  /** Timeout of all attempts together, in milliseconds. None by default. */
  readonly timeoutMs?: number | undefined;
  /** Listener for retries and timeouts. None by default. */
  readonly onEvent?: OnEvent<ResilienceEvent> | undefined;
}

export const ATTEMPT_RULES: Rules<AttemptOptions> = {
  attemptsMax: count,
  delayMs: duration,
  delayMaxMs: duration,
  isRetryable: callable,
  method: text,
};

const RULES: Rules<RetryOptions> = {
  ...ATTEMPT_RULES,
  env: runtime,
  timeoutMs: positive,
  signal: abortSignal,
  onEvent: callable,
};

const pipelines: PipelineCache<RetryOptions, Pipeline> = new PipelineCache('retry', RULES, (options, env) => {
  const policies: Policy[] = [retryPolicy(env, options)];
  const { timeoutMs, onEvent } = options;
  if (timeoutMs !== undefined && timeoutMs !== Number.POSITIVE_INFINITY)
    policies.unshift(new Timeout(env, { timeoutMs, name: 'retry', ...eventsOf(onEvent) }));
  return pipelineOf(env, policies);
});

/**
 * Runs `call` and retries transient failures with exponential backoff and jitter. Makes three attempts by default.
 *
 * If the last attempt returns a `Response` with a failure status, that response is returned. If it throws, the call
 * rejects with a {@link RetriesExhaustedError}. An error that is not retryable, or that came from the only attempt, is
 * rethrown unchanged.
 *
 * @example
 * const response = await retry(({ signal }) => fetch(url, { signal }), { attemptsMax: 5 });
 */
export function retry<T>(call: Callable<T>, options: RetryOptions = {}): Promise<T> {
  try {
    checkFunction('retry', 'call', call);
    return pipelines.of(options).run(call, options);
  } catch (error) {
    return Promise.reject(error);
  }
}

export function retryPolicy(
  env: Runtime,
  options: AttemptOptions & Pick<RetryOptions, 'onEvent'>,
  budget?: AttemptBudget,
): Retry {
  const stream = env.random.stream('retry');
  const { attemptsMax = 3, delayMs = 100, delayMaxMs = 20_000, isRetryable, method, onEvent } = options;
  return new Retry(env, () => stream.float(), {
    attemptsMax,
    backoff: { baseMs: Math.min(delayMs, delayMaxMs), capMs: delayMaxMs },
    isRetryable:
      isRetryable === undefined
        ? (failure) => isTransient(failure, method)
        : (failure, attempt) => isRetryable(unwrapFailure(failure), attempt),
    pushbackMs(failure) {
      const askedMs = pushbackMs(failure) ?? retryAfterMs(failure, env.clock.wall);
      return askedMs === undefined || askedMs <= delayMaxMs ? askedMs : Number.POSITIVE_INFINITY;
    },
    lastError,
    ...(budget === undefined ? {} : { budget }),
    ...eventsOf(onEvent),
  });
}

function lastError(failure: unknown, attempts: number, why: GiveUpReason): unknown {
  // Do not wrap a `Response`, a non-retryable error, or the error of a call that was never retried.
  if (attempts === 1 || why === 'error' || unwrapFailure(failure) !== failure) return failure;
  return new RetriesExhaustedError(attempts, failure, why === 'budget' ? ' because the retry budget is exhausted' : '');
}
