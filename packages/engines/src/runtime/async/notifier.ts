/** Combines the details of two notifications that are coalesced. */
export type MergeDetails<Detail> = (earlier: Detail | undefined, later: Detail | undefined) => Detail | undefined;

/** Wakes the listeners of a name. Notifications are dropped without a listener, and coalesced while one is pending. */
export class Notifier<Detail = never> {
  readonly #listeners = new Map<string, Set<(detail?: Detail) => void>>();

  #ends = 0;

  /** Returns whether the name has a listener. */
  notify(name: string, detail?: Detail): boolean {
    const listeners = this.#listeners.get(name);
    for (const listener of listeners ?? []) listener(detail);
    return listeners !== undefined;
  }

  /** Ends all current listeners. */
  end(): void {
    this.#ends += 1;
    for (const name of this.#listeners.keys()) this.notify(name);
  }

  /**
   * Yields the detail of the latest notification, from the first `next()` until the signal aborts or `end` is called.
   * With `merge`, it yields the combined details of all notifications since the previous yield.
   */
  async *listen(
    name: string,
    signal: AbortSignal,
    merge?: MergeDetails<Detail>,
  ): AsyncGenerator<Detail | undefined, void> {
    const ends = this.#ends;
    const isOver = (): boolean => signal.aborted || this.#ends !== ends;
    let isNotified = false;
    let wake: () => void = () => {};
    let latest: Detail | undefined;
    const listener = (detail?: Detail): void => {
      latest = isNotified && merge !== undefined ? merge(latest, detail) : detail;
      isNotified = true;
      wake();
    };
    const onAbort = (): void => listener();
    const listeners = this.#listeners.getOrInsertComputed(name, () => new Set());
    listeners.add(listener);
    signal.addEventListener('abort', onAbort);
    try {
      while (!isOver()) {
        if (!isNotified)
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        isNotified = false;
        if (!isOver()) yield latest;
      }
    } finally {
      signal.removeEventListener('abort', onAbort);
      listeners.delete(listener);
      if (listeners.size === 0 && this.#listeners.get(name) === listeners) this.#listeners.delete(name);
    }
  }
}
