export interface Waiter<T> {
  /** The first that was begun in this process since he came. */
  load?: Promise<T>;
}

/** Who asks after a `forget` joins no fetch of before, so a process may have many of one key. One load will do for all that were there before it. */
export class Waiting<T> {
  readonly #byKey = new Map<string, Set<Waiter<T>>>();

  async during(key: string, waiter: Waiter<T>, fetch: () => Promise<T>): Promise<T> {
    const all = this.#byKey.get(key) ?? new Set();
    this.#byKey.set(key, all.add(waiter));
    try {
      return await fetch();
    } finally {
      all.delete(waiter);
      if (all.size === 0) this.#byKey.delete(key);
    }
  }

  share(key: string, load: Promise<T>): void {
    for (const waiter of this.#byKey.get(key) ?? []) waiter.load ??= load;
  }
}
