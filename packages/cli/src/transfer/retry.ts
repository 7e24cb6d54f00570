import { EngineError } from '@quorate/engines';
import { processEnv } from '@quorate/engines/internal';
import { retry } from '@quorate/env/async';

/** How long to keep retrying. A cluster elects a leader within seconds, so a longer outage needs an operator. */
const TIMEOUT_MS = 60_000;
const PAUSE_MS = 500;

export const isRetryableEngineError = (error: unknown): boolean =>
  error instanceof EngineError && error.retryable && error.reason !== 'no-space';

/**
 * Retries an idempotent call after transient errors, for up to a minute. Rejects with the signal's reason if it aborts.
 */
export async function withRetries<T>(
  signal: AbortSignal,
  call: () => Promise<T>,
  isTransient: (error: unknown) => boolean = isRetryableEngineError,
): Promise<T> {
  const giveUpAt = performance.now() + TIMEOUT_MS;
  signal.throwIfAborted();
  const retryIf = (error: unknown): boolean => isTransient(error) && performance.now() < giveUpAt;
  return retry(processEnv(), call, { delayMs: PAUSE_MS, retryIf, signals: [signal] });
}
