import { CoreError, RETRY_HINTS } from '@quorate/cluster/core';
import type { Env } from '@quorate/env';

/** Longer than a leader change, and shorter than the timeout of a request to the core. */
const OPEN_AFTER_MS = 4000;
/** Long enough to reject all commands that are queued on a key or a connection. */
const OPEN_MS = 250;

/**
 * A circuit breaker for the core. Without it, each command queued behind a timed-out one would wait for its own
 * timeout, and could be applied minutes after its client gave up.
 */
export class OutageBreaker {
  readonly #clock: Pick<Env['clock'], 'monotonic'>;
  #lastSuccessAt = Number.NEGATIVE_INFINITY;
  #failingSince: number | undefined;
  #openUntil = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Env['clock'], 'monotonic'>) {
    this.#clock = clock;
  }

  async call<T>(request: () => Promise<T>): Promise<T> {
    const startedAt = this.#clock.monotonic();
    if (startedAt < this.#openUntil)
      throw new CoreError(
        'unavailable',
        `the core is not responding: nothing was changed, ${RETRY_HINTS['temporarily-unavailable']}`,
      );
    try {
      const response = await request();
      this.#lastSuccessAt = this.#clock.monotonic();
      this.#failingSince = undefined;
      this.#openUntil = Number.NEGATIVE_INFINITY;
      return response;
    } catch (error) {
      if (error instanceof CoreError && NO_RESPONSE_CODES.includes(error.code)) this.#recordFailure(startedAt);
      throw error;
    }
  }

  #recordFailure(startedAt: number): void {
    const now = this.#clock.monotonic();
    this.#failingSince ??= Math.max(startedAt, this.#lastSuccessAt);
    if (now - this.#failingSince >= OPEN_AFTER_MS) this.#openUntil = now + OPEN_MS;
  }
}

const NO_RESPONSE_CODES: readonly CoreError['code'][] = ['timed-out', 'unavailable', 'no-leader'];
