/** Calls that have not ended, by whose they are. */
export class UnderWay {
  readonly #calls = new Map<string, Set<Promise<unknown>>>();

  has(whose: string): boolean {
    return this.#calls.has(whose);
  }

  /** Gives what `call` gives. */
  add<T>(whose: string, call: Promise<T>): Promise<T> {
    const calls = this.#calls.get(whose) ?? new Set();
    const noted = call.finally(() => {
      calls.delete(noted);
      if (calls.size === 0) this.#calls.delete(whose);
    });
    this.#calls.set(whose, calls.add(noted));
    return noted;
  }

  /** Of those that there are now, however they end. */
  async ended(whose: string): Promise<void> {
    await Promise.allSettled(this.#calls.get(whose) ?? []);
  }
}
