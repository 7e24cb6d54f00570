/**
 * Calls of one process about one key count in their order. A connection alone does not see to that: a read that is sent again would find what later changes have done, and
 * clusters and pools let commands overtake each other. So calls that follow each other go together only when they are of one `group`; others wait until those have ended.
 */

interface Batch {
  readonly group: string | undefined;
  /** Undefined for the first. */
  readonly before: Promise<unknown> | undefined;
  readonly calls: Set<Promise<unknown>>;
}

export class KeyOrder {
  /** Of keys with calls that have not ended. */
  readonly #last: Map<string, Batch> = new Map();

  /** Without a `group` it goes alone. */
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

  /** Resolves when all calls have ended that were made so far. Undefined when they have. */
  ended(): Promise<unknown> | undefined {
    return this.#last.size === 0
      ? undefined
      : Promise.allSettled([...this.#last.values()].flatMap(({ calls }) => [...calls]));
  }
}
