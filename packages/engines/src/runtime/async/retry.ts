import { Backoff, type BackoffOptions } from '@quorate/patterns/resilience';
import { isTransient } from '../errors/classify.ts';
import { type EngineEnv, sleep } from './time.ts';

/** Returns the delay after `failures` consecutive failures, counted from 1. */
export type Delay = (failures: number, error?: unknown) => number;

export interface RetryOptions {
  readonly delayMs: number | Delay;
  /** Whether to try again after this failure. By default, every transient error is retried without limit. */
  readonly retryIf?: (error: unknown, failures: number) => boolean;
  /** Each of these ends the delay, and the call then rejects with its reason. */
  readonly signals?: readonly (AbortSignal | undefined)[];
}

/** Calls `attempt` with 1, 2, 3 … until it resolves. Rejects with the last error if `retryIf` returns false. */
export async function retry<T>(
  env: EngineEnv,
  attempt: (number: number) => Promise<T>,
  { delayMs, retryIf = isTransient, signals = [] }: RetryOptions,
): Promise<T> {
  for (let number = 1; ; number++) {
    try {
      return await attempt(number);
    } catch (error) {
      if (!retryIf(error, number)) throw error;
      await sleep(env, typeof delayMs === 'number' ? delayMs : delayMs(number, error), ...signals);
    }
  }
}

/** Exponential delays from the catalogue's `Backoff`, with jitter from the random source of `env`. */
export function backoff(env: EngineEnv, options: BackoffOptions): Delay {
  const kernel = new Backoff(options);
  return (failures) => kernel.delayMs(failures, 0, () => env.random.stream('engine retries').float());
}

/**
 * A delay that doubles from one second up to about `maxMs`, varied by ±25% so that calls that failed together do not
 * retry together. It is rounded to whole seconds, because retries in the same second share their requests.
 */
export function backoffSeconds(env: EngineEnv, failures: number, maxMs: number): number {
  const baseMs = Math.min(maxMs, 1000 * 2 ** (failures - 1));
  const delayMs = backoff(env, { baseMs, capMs: 2 * baseMs, jitter: { kind: 'around', part: 0.25 } })(1);
  return 1000 * Math.round(delayMs / 1000);
}
