import { type EngineEnv, sleepUnlessAborted } from './time.ts';

export interface WakeupSubscription<Detail> {
  /** Opens a store's stream of wake-ups. Returns undefined if the store has none. */
  readonly open: () => AsyncIterable<Detail> | undefined;
  readonly onWakeup: (detail: Detail) => void;
  /** The pause before a stream that has ended is opened again. */
  readonly retryMs: number;
  readonly signal: AbortSignal;
}

/** Follows a stream of wake-ups until the signal aborts. Never rejects: they are hints, and the caller also polls. */
export async function followWakeups<Detail>(env: EngineEnv, subscription: WakeupSubscription<Detail>): Promise<void> {
  const { open, onWakeup, retryMs, signal } = subscription;
  while (!signal.aborted) {
    try {
      const stream = open();
      if (stream === undefined) return;
      for await (const detail of stream) onWakeup(detail);
    } catch {
      // Polling finds the work meanwhile.
    }
    await sleepUnlessAborted(env, retryMs, signal);
  }
}
