import { setTimeout as pause } from 'node:timers/promises';
import { EngineError } from '@quorate/engines';

/** A cluster finds a new leader within seconds; a network that is away for longer is for a person to look at. */
const PATIENCE_MS = 60_000;
const PAUSE_MS = 500;

export const isUnanswered = (error: unknown): boolean =>
  error instanceof EngineError && error.retryable && !/space exceeded/.test(error.message);

/** Repeats a call that does the same when it is asked twice, while nobody answers. Rejects with the signal's reason when it aborts. */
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
