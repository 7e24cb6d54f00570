import { setTimeout as pause } from 'node:timers/promises';
import { EngineError } from '@quorate/engines';

/** How long to keep retrying. A cluster elects a leader within seconds, so a longer outage needs an operator. */
const TIMEOUT_MS = 60_000;
const PAUSE_MS = 500;

export const isRetryableEngineError = (error: unknown): boolean =>
  error instanceof EngineError && error.retryable && !/space exceeded/.test(error.message);

/**
 * Retries an idempotent call after transient errors, for up to a minute. Rejects with the signal's reason if it aborts.
 */
export async function withRetries<T>(
  signal: AbortSignal,
  call: () => Promise<T>,
  isTransient: (error: unknown) => boolean = isRetryableEngineError,
): Promise<T> {
  const giveUpAt = performance.now() + TIMEOUT_MS;
  for (;;) {
    signal.throwIfAborted();
    try {
      return await call();
    } catch (error) {
      if (!isTransient(error) || performance.now() >= giveUpAt) throw error;
    }
    await pause(PAUSE_MS, undefined, { signal });
  }
}
