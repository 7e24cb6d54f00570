/**
 * Holds writes to a span back to a quarter of the rate at which the span is being copied. Otherwise a bulk load of
 * ascending keys outruns the copy, and the range never splits.
 */
import type { Mutation } from '../protocol/transactions.ts';

/** The bytes that may be written during a copy before any write is delayed. */
const ALLOWANCE_BYTES = 8 * 1024 ** 2;
const POLL_MS = 20;
/** Keeps the delay below the second after which another range aborts a prepared transaction. */
const POLLS_MAX = 25;

export class WriteThrottle {
  readonly #sleep: (ms: number) => Promise<void>;
  /** The total of `#writtenBytes` up to which writes proceed at once. */
  #budgetBytes = ALLOWANCE_BYTES;
  #writtenBytes = 0;

  constructor(sleep: (ms: number) => Promise<void>) {
    this.#sleep = sleep;
  }

  copied(bytes: number): void {
    this.#budgetBytes += bytes / 4;
  }

  /** Lets all writes through from now on. */
  lift(): void {
    this.#budgetBytes = Number.POSITIVE_INFINITY;
  }

  /** Counts a write, and returns what it must wait for, if anything. */
  admit(mutations: readonly Pick<Mutation, 'start' | 'data'>[]): Promise<void> | undefined {
    if (mutations.length === 0) return undefined;
    for (const { start, data } of mutations) this.#writtenBytes += start.length + data.length;
    return this.#writtenBytes > this.#budgetBytes ? this.#waitForBudget(this.#writtenBytes) : undefined;
  }

  async #waitForBudget(bytes: number): Promise<void> {
    for (let polls = 0; polls < POLLS_MAX && bytes > this.#budgetBytes; polls++) await this.#sleep(POLL_MS);
  }
}
