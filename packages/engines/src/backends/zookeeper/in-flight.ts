/** Calls in flight, by attempt. */
export class InFlight {
  readonly #calls = new Map<string, Set<Promise<unknown>>>();

  has(attempt: string): boolean {
    return this.#calls.has(attempt);
  }

  /** Tracks `call`, and settles like it. */
  add<T>(attempt: string, call: Promise<T>): Promise<T> {
    const calls = this.#calls.get(attempt) ?? new Set();
    const noted = call.finally(() => {
      calls.delete(noted);
      if (calls.size === 0) this.#calls.delete(attempt);
    });
    this.#calls.set(attempt, calls.add(noted));
    return noted;
  }

  /** Resolves when the calls in flight now have settled. */
  async ended(attempt: string): Promise<void> {
    await Promise.allSettled(this.#calls.get(attempt) ?? []);
  }
}
