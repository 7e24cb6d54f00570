/** Tells those who wait under a name that something has happened there. What rings while nobody listens, or before the last ring was heard, is one or none. */
export class Notifier {
  readonly #listeners = new Map<string, Set<() => void>>();

  #ends = 0;

  /** Whether anybody listens. */
  ring(name: string): boolean {
    const listeners = this.#listeners.get(name);
    for (const listener of listeners ?? []) listener();
    return listeners !== undefined;
  }

  /** Sends away all who listen now. */
  end(): void {
    this.#ends += 1;
    for (const name of this.#listeners.keys()) this.ring(name);
  }

  /** Listens from the first `next()` on, until the signal aborts or `end` is called. */
  async *listen(name: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const ends = this.#ends;
    const isOver = (): boolean => signal.aborted || this.#ends !== ends;
    let hasRung = false;
    let wake: () => void = () => {};
    const listener = (): void => {
      hasRung = true;
      wake();
    };
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    signal.addEventListener('abort', listener);
    try {
      while (!isOver()) {
        if (!hasRung)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        hasRung = false;
        if (!isOver()) yield;
      }
    } finally {
      signal.removeEventListener('abort', listener);
      listeners.delete(listener);
      if (listeners.size === 0 && this.#listeners.get(name) === listeners) this.#listeners.delete(name);
    }
  }
}
