import { Backoff, type BackoffOptions } from '@quorate/patterns/resilience';
import type { RandomStream } from '../random.ts';
import { sleepUnlessAborted, type TimeEnv } from './time.ts';

/** Returns the delay after `failures` consecutive failures, counted from 1. */
export type Delay = (failures: number, error?: unknown) => number;

/** Options of {@link retry}. */
export interface RetryOptions {
  /** The pause before the next attempt. */
  readonly delayMs: number | Delay;
  /** Whether to try again after this failure. */
  readonly retryIf: (error: unknown, failures: number) => boolean;
  /** Each of these ends the delay, and the call then rejects with its reason. */
  readonly signals?: readonly (AbortSignal | undefined)[];
  /** Once it has aborted, attempts follow without a delay. For attempts that turn an abort into their own error. */
  readonly hurriedBy?: AbortSignal | undefined;
}

/** Calls `attempt` with 1, 2, 3 … until it resolves. Rejects with the last error if `retryIf` returns false. */
export async function retry<T>(
  env: TimeEnv,
  attempt: (number: number) => Promise<T>,
  { delayMs, retryIf, signals = [], hurriedBy }: RetryOptions,
): Promise<T> {
  for (let number = 1; ; number++) {
    try {
      return await attempt(number);
    } catch (error) {
      if (!retryIf(error, number)) throw error;
      const ms = typeof delayMs === 'number' ? delayMs : delayMs(number, error);
      await sleepUnlessAborted(env, ms, hurriedBy, ...signals);
      for (const signal of signals) signal?.throwIfAborted();
    }
  }
}

/** Delays that double from `baseMs` up to `capMs`, without jitter. */
export function doubling(baseMs: number, capMs: number): Delay {
  return backoff({ float: () => 0 }, { baseMs, capMs, jitter: { kind: 'none' } });
}

/** Exponential delays from the catalogue's `Backoff`. `random` is called only if `options` ask for jitter. */
export function backoff(random: Pick<RandomStream, 'float'>, options: BackoffOptions): Delay {
  const kernel = new Backoff(options);
  return (failures) => kernel.delayMs(failures, 0, () => random.float());
}
