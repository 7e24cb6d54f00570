/** Those who change the same key at this node do it one after the other, as they came: else all but one would have to begin again. */
export class Turns {
  readonly #last: Map<string, Promise<unknown>> = new Map();

  async take<T>(keys: readonly string[], work: () => Promise<T>): Promise<T> {
    const before = keys.map((key) => this.#last.get(key));
    const mine = Promise.allSettled(before).then(work);
    for (const key of keys) this.#last.set(key, mine);
    try {
      return await mine;
    } finally {
      for (const key of keys) if (this.#last.get(key) === mine) this.#last.delete(key);
    }
  }
}
