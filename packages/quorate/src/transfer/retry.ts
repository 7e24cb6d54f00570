import { setTimeout as pause } from 'node:timers/promises';
import { EngineError } from '@quorate/engines';

/** How long to keep retrying. A cluster elects a leader within seconds, so a longer outage needs an operator. */
const PATIENCE_MS = 60_000;
const PAUSE_MS = 500;

export const isUnanswered = (error: unknown): boolean =>
  error instanceof EngineError && error.retryable && !/space exceeded/.test(error.message);

/**
 * Retries an idempotent call after transient errors, for up to a minute. Rejects with the signal's reason if it aborts.
 */
export async function patiently<T>(
  signal: AbortSignal,
  call: () => Promise<T>,
  isPassing: (error: unknown) => boolean = isUnanswered,
): Promise<T> {
  const giveUpAt = performance.now() + PATIENCE_MS;
  for (;;) {
    signal.throwIfAborted();
    try {
      return await call();
    } catch (error) {
      if (!isPassing(error) || performance.now() >= giveUpAt) throw error;
    }
    await pause(PAUSE_MS, undefined, { signal });
  }
}
