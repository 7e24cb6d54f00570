/** The retry policy of a coordinator: which errors are retried, and where the jitter comes from. */
import type { Env } from '@quorate/env';
import {
  type Delay,
  type RetryOptions as PlainOptions,
  backoff as plainBackoff,
  retry as plainRetry,
  type TimeEnv,
} from '@quorate/env/async';
import type { BackoffOptions } from '@quorate/patterns/resilience';
import { isTransient } from '../errors/classify.ts';

export type { Delay } from '@quorate/env/async';

export type RetryOptions = Omit<PlainOptions, 'retryIf'> & Partial<Pick<PlainOptions, 'retryIf'>>;

/** Calls `attempt` with 1, 2, 3 … until it resolves. By default, every transient error is retried without limit. */
export function retry<T>(env: TimeEnv, attempt: (number: number) => Promise<T>, options: RetryOptions): Promise<T> {
  return plainRetry(env, attempt, { ...options, retryIf: options.retryIf ?? isTransient });
}

/** Exponential delays, with jitter from the random source of `env`. */
export function backoff(env: Pick<Env, 'random'>, options: BackoffOptions): Delay {
  return plainBackoff({ float: () => env.random.stream('engine retries').float() }, options);
}

/**
 * A delay that doubles from one second up to about `maxMs`, varied by ±25% so that calls that failed together do not
 * retry together. It is rounded to whole seconds, because retries in the same second share their requests.
 */
export function backoffSeconds(env: Pick<Env, 'random'>, failures: number, maxMs: number): number {
  const baseMs = Math.min(maxMs, 1000 * 2 ** (failures - 1));
  const delayMs = backoff(env, { baseMs, capMs: 2 * baseMs, jitter: { kind: 'around', part: 0.25 } })(1);
  return 1000 * Math.round(delayMs / 1000);
}
