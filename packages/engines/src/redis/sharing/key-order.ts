/**
 * While a slot of a cluster moves, its client sends some commands again, and later ones overtake them. So there a change waits for the earlier calls about its key. Calls
 * that are many, reads and additions to a counter, wait only for other changes.
 */

interface Line {
  /** Calls that have not ended. */
  calls: number;
  /** The last one that goes alone, and those that have come since. */
  alone: Promise<unknown> | undefined;
  readonly beside: Set<Promise<unknown>>;
}

export type Going = 'alone' | 'beside others';

export class KeyOrder {
  readonly #lines: Map<string, Line> = new Map();

  async run<T>(key: string, going: Going, call: () => Promise<T>): Promise<T> {
    const line = this.#lines.get(key) ?? { calls: 0, alone: undefined, beside: new Set() };
    this.#lines.set(key, line);
    const mine = Promise.allSettled([line.alone, ...(going === 'alone' ? line.beside : [])]).then(call);
    line.calls += 1;
    if (going === 'alone') {
      line.alone = mine;
      line.beside.clear();
    } else line.beside.add(mine);
    try {
      return await mine;
    } finally {
      line.beside.delete(mine);
      if (--line.calls === 0) this.#lines.delete(key);
    }
  }
}
