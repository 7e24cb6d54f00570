/**
 * Keeps the order of one process's calls on one key. A connection does not guarantee that: a resent read would see
 * later writes, and clusters and pools reorder commands. So consecutive calls run concurrently only within one `group`,
 * and others wait for them.
 */

interface Batch {
  readonly group: string | undefined;
  /** The end of the previous batch, if any. */
  readonly before: Promise<unknown> | undefined;
  readonly calls: Set<Promise<unknown>>;
}

export class KeyOrder {
  /** The last batch of each key that has pending calls. */
  readonly #last: Map<string, Batch> = new Map();

  /** A call without a `group` runs alone. */
  async run<T>(key: string, group: string | undefined, call: () => Promise<T>): Promise<T> {
    const last = this.#last.get(key);
    const joins = group !== undefined && last?.group === group;
    const batch = joins
      ? last
      : { group, before: last && Promise.allSettled(last.calls), calls: new Set<Promise<unknown>>() };
    this.#last.set(key, batch);
    const mine = batch.before?.then(call) ?? call();
    batch.calls.add(mine);
    try {
      return await mine;
    } finally {
      batch.calls.delete(mine);
      if (batch.calls.size === 0 && this.#last.get(key) === batch) this.#last.delete(key);
    }
  }

  /** Resolves when all calls so far have ended. Undefined if none is pending. */
  ended(): Promise<unknown> | undefined {
    return this.#last.size === 0
      ? undefined
      : Promise.allSettled([...this.#last.values()].flatMap(({ calls }) => [...calls]));
  }
}
