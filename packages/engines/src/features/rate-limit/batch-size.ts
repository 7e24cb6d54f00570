/**
 * The amount to request at once. A backend grants all of a request or nothing, so the size is halved after a denial
 * and doubled after a grant. This finds the rest of a limit in a logarithmic number of requests, and still uses up a
 * rate that is faster than the round trip.
 */
export class BatchSize {
  readonly #capacity: number;
  #size: number;
  #wasLastDenied = false;
  #wasEverDenied = false;
  /** When the waiters up to `sequence` had arrived, at most `rest` was available beyond what was granted since. */
  #bound: { readonly sequence: number; rest: number } | undefined;
  #exhaustedUpTo = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
    this.#size = capacity;
  }

  get size(): number {
    return this.#size;
  }

  get wasEverDenied(): boolean {
    return this.#wasEverDenied;
  }

  /**
   * The last waiter of which it is known that others took everything that was available at its arrival. If the limit
   * refills between two requests, the backend denies none, and a `tryAcquire` would wait for the whole queue.
   */
  get exhaustedUpTo(): number {
    return this.#exhaustedUpTo;
  }

  /** @param sequence The last waiter that had arrived when the request was sent. */
  granted(amount: number, sequence: number): void {
    if (!this.#wasLastDenied) this.#size = Math.min(Math.max(this.#size, 2 * amount), this.#capacity);
    this.#wasLastDenied = false;
    this.#bound ??= { sequence, rest: this.#capacity };
    this.#bound.rest -= amount;
    if (this.#bound.rest >= 0) return;
    this.#exhaustedUpTo = this.#bound.sequence;
    this.#bound = undefined;
  }

  denied(amount: number, sequence: number): void {
    this.#size = amount / 2;
    this.#wasLastDenied = true;
    this.#wasEverDenied = true;
    if (amount <= (this.#bound?.rest ?? amount)) this.#bound = { sequence, rest: amount };
  }
}
