/** Wakes the listeners of a name. Notifications are dropped without a listener, and coalesced while one is pending. */
export class Notifier {
  readonly #listeners = new Map<string, Set<() => void>>();

  #ends = 0;

  /** Returns whether the name has a listener. */
  notify(name: string): boolean {
    const listeners = this.#listeners.get(name);
    for (const listener of listeners ?? []) listener();
    return listeners !== undefined;
  }

  /** Ends all current listeners. */
  end(): void {
    this.#ends += 1;
    for (const name of this.#listeners.keys()) this.notify(name);
  }

  /** Yields for each notification, from the first `next()` until the signal aborts or `end` is called. */
  async *listen(name: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const ends = this.#ends;
    const isOver = (): boolean => signal.aborted || this.#ends !== ends;
    let isNotified = false;
    let wake: () => void = () => {};
    const listener = (): void => {
      isNotified = true;
      wake();
    };
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    signal.addEventListener('abort', listener);
    try {
      while (!isOver()) {
        if (!isNotified)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        isNotified = false;
        if (!isOver()) yield;
      }
    } finally {
      signal.removeEventListener('abort', listener);
      listeners.delete(listener);
      if (listeners.size === 0 && this.#listeners.get(name) === listeners) this.#listeners.delete(name);
    }
  }
}
