/** Bounds the memory of calls that wait for the backend, which an outage or a burst would otherwise exhaust. */
import type { MemoryAccount, MemoryBudget } from '@quorate/patterns/resilience';
import { EngineError } from '../errors/engine-error.ts';

/** The promises, closures and timers of one call. */
const CALL_BYTES = 2000;

/** A text may have two bytes per character. */
const bytesOfCall = (length: number): number => CALL_BYTES + 2 * length;

export class PendingCalls {
  readonly #budget: MemoryBudget;
  readonly #account: MemoryAccount;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
    this.#account = budget.open(this);
  }

  /**
   * Counts a call until `leave`. Throws `unavailable` if the calls of this process are at their limit.
   *
   * @param length The number of characters in its values.
   */
  enter(length: number): void {
    const bytes = bytesOfCall(length);
    if (!this.#budget.hasRoomFor(bytes)) {
      const size = `${Math.round(this.#budget.sizeBytes / 2 ** 20)} MiB`;
      const message = `the pending calls of this process already hold ${size}: await some before you make more`;
      const error = new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
      // Until its stack is formatted, an error refers to the functions in it, and so to the values of the call.
      void error.stack;
      throw error;
    }
    this.#account.add(bytes);
  }

  leave(length: number): void {
    this.#account.add(-bytesOfCall(length));
  }

  /** Counts a call until it has settled. Throws like `enter`. */
  run<T>(length: number, call: () => Promise<T>): Promise<T> {
    this.enter(length);
    try {
      return call().then(
        (value) => {
          this.leave(length);
          return value;
        },
        (error: unknown) => {
          this.leave(length);
          throw error;
        },
      );
    } catch (error) {
      this.leave(length);
      throw error;
    }
  }
}
