import { CoreError, RETRY_HINTS } from '@quorate/cluster/core';
import type { Env } from '@quorate/env';

/** Longer than a change of leader, and shorter than a question to the core may take. */
const SILENT_MS = 4000;
/** In which all who stand in line, for a key or in their connection, have had their turn. */
const REFUSING_MS = 250;

/** Turns away those who wait behind a command that the core has not answered: each would wait as long again, and be carried out minutes after its client has given up. */
export class Outage {
  readonly #clock: Pick<Env['clock'], 'monotonic'>;
  #answeredAt = Number.NEGATIVE_INFINITY;
  #silentSince: number | undefined;
  #refusingUntil = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Env['clock'], 'monotonic'>) {
    this.#clock = clock;
  }

  async ask<T>(question: () => Promise<T>): Promise<T> {
    const askedAt = this.#clock.monotonic();
    if (askedAt < this.#refusingUntil)
      throw new CoreError(
        'unavailable',
        `the core does not answer: nothing was done, ${RETRY_HINTS['temporarily-unavailable']}`,
      );
    try {
      const answer = await question();
      this.#answeredAt = this.#clock.monotonic();
      this.#silentSince = undefined;
      this.#refusingUntil = Number.NEGATIVE_INFINITY;
      return answer;
    } catch (error) {
      if (error instanceof CoreError && UNANSWERED.includes(error.code)) this.#missed(askedAt);
      throw error;
    }
  }

  #missed(askedAt: number): void {
    const now = this.#clock.monotonic();
    this.#silentSince ??= Math.max(askedAt, this.#answeredAt);
    if (now - this.#silentSince >= SILENT_MS) this.#refusingUntil = now + REFUSING_MS;
  }
}

const UNANSWERED: readonly CoreError['code'][] = ['timed-out', 'unavailable', 'no-leader'];
