import { assert } from '../../base/index.ts';

/**
 * A fencing token, ordered by generation and then by activation. A store with one token per partition omits the
 * activation. In that case, no activation may start while a write from an earlier one can still arrive.
 */
export interface FenceToken {
  readonly generation: number;
  readonly activation?: number;
}

export interface FenceTableOptions {
  /** Maximum number of keys over the table's lifetime. Entries are never removed. */
  readonly keysMax: number;
}

/**
 * Records the highest fencing token seen for each key (an actor or a partition), so that a store can reject requests
 * from earlier activations. See Kleppmann, "How to do distributed locking", 2016. The table must be as durable as the
 * store; a column in the actor's row is enough.
 *
 * An activation must also present its token when it *reads*. Otherwise a write from an earlier activation could land
 * between its read and its first write, and be lost.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/actors/src/directory/process-lease.ts.
 */
export class FenceTable<K> {
  readonly #keysMax: number;
  readonly #highest = new Map<K, FenceToken>();

  constructor(options: FenceTableOptions) {
    assert(options.keysMax >= 1, `keysMax must be >= 1, not ${options.keysMax}`);
    this.#keysMax = options.keysMax;
  }

  /** Returns false if a higher token has been seen. Otherwise records this token and returns true. O(1). */
  admit(key: K, token: FenceToken): boolean {
    // Databases return large numbers as strings, and '10' sorts before '9'.
    const generation = Number(token.generation);
    const activation = Number(token.activation ?? 0);
    // NaN would admit every later token, and Infinity would reject them all.
    if (!(generation >= 0 && activation >= 0 && generation + activation < Number.POSITIVE_INFINITY))
      assert(
        false,
        `a fencing token must consist of finite, non-negative numbers, not ${token.generation} and ${token.activation}`,
      );
    const highest = this.#highest.get(key);
    const fence = { generation, activation };
    if (highest !== undefined && isBefore(fence, highest)) return false;
    assert(
      highest !== undefined || this.#highest.size < this.#keysMax,
      `the fence table is full: it holds at most ${this.#keysMax} keys (keysMax)`,
    );
    this.#highest.set(key, fence);
    return true;
  }

  highest(key: K): FenceToken | undefined {
    return this.#highest.get(key);
  }
}

function isBefore(one: FenceToken, other: FenceToken): boolean {
  if (one.generation !== other.generation) return one.generation < other.generation;
  return (one.activation ?? 0) < (other.activation ?? 0);
}
