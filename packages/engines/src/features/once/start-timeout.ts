import { Instant } from '@quorate/patterns/base';
import { pauseNote } from '../../runtime/async/pending-request.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Longer than the queue of a busy pool usually takes. */
export const START_TIMEOUT_MS = 30_000;

/**
 * Limits the time until the work of a transaction starts. Most pools let their callers wait for a connection forever. A
 * transaction that begins after the timeout is rolled back before any work is done.
 */
export class StartTimeout implements Disposable {
  readonly deadline: Instant;
  /** Rejects when the timeout expires. */
  readonly expired: Promise<never>;
  #timer!: Disposable;
  #error: EngineError | undefined;

  constructor(env: EngineEnv, timeoutMs: number, key: string) {
    this.deadline = Instant.add(env.clock.monotonic(), timeoutMs);
    this.expired = new Promise((_, reject) => {
      this.#timer = env.timers.at(this.deadline, () => {
        const advice = pauseNote(env, this.deadline) || '. Increase the pool size, and use only tx inside once()';
        const message = `${key}: the pool had no free connection, or the server did not respond, for ${timeoutMs} ms: this call had no effect${advice}`;
        this.#error = new EngineError('timed-out', message, { outcome: 'not-applied' });
        reject(this.#error);
      });
    });
  }

  throwIfExpired(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }
}
