/** Serialises this node's writes to each key in arrival order. Otherwise all but one would conflict and retry. */
export class KeyedMutex {
  readonly #last: Map<string, Promise<unknown>> = new Map();

  async runExclusive<T>(keys: readonly string[], task: () => Promise<T>): Promise<T> {
    const before = keys.map((key) => this.#last.get(key));
    const result = Promise.allSettled(before).then(task);
    for (const key of keys) this.#last.set(key, result);
    try {
      return await result;
    } finally {
      for (const key of keys) if (this.#last.get(key) === result) this.#last.delete(key);
    }
  }
}
