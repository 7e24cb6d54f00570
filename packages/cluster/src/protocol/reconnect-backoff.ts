import type { RandomStream } from '@quorate/env';
import { Backoff } from '@quorate/patterns/resilience';

/**
 * Exponential backoff for reconnecting. Each delay is drawn from the upper half of its range, so that clients that lost
 * the same node do not reconnect in step.
 */
export class ReconnectBackoff {
  readonly #random: () => number;
  readonly #backoff: Backoff;
  #failures = 0;

  constructor(random: RandomStream, minMs: number, maxMs: number) {
    this.#random = () => random.float();
    this.#backoff = new Backoff({ baseMs: Math.min(minMs, maxMs), capMs: maxMs, jitter: { kind: 'equal' } });
  }

  next(): number {
    this.#failures += 1;
    return this.#backoff.delayMs(this.#failures, 0, this.#random);
  }

  /** Restarts from the shortest delay, after a success. */
  reset(): void {
    this.#failures = 0;
  }
}
