import { CoreError, RETRY_HINTS } from '@quorate/cluster/core';
import type { Env } from '@quorate/env';

/** Longer than a change of leader, and shorter than a question to the core may take. */
const OPEN_AFTER_MS = 4000;
/** In which all who stand in line, for a key or in their connection, have had their turn. */
const OPEN_MS = 250;

/** Turns away those who wait behind a command that the core has not answered: each would wait as long again, and be carried out minutes after its client has given up. */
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
        `the core does not answer: nothing was done, ${RETRY_HINTS['temporarily-unavailable']}`,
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
