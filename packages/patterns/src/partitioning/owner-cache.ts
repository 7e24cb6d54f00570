/**
 * Caches the owners of recent keys, for placements with expensive lookups such as `Ketama` (an MD5) or `Rendezvous` (a
 * hash per node). `HashRing` and `Maglev` benefit only if the same string objects recur, because a `Map` must also hash
 * each new string.
 *
 * A cache belongs to one immutable placement. Create a new cache for each new placement.
 */
export interface OwnerCacheOptions {
  /** Maximum number of cached keys, at least 2. The most recent half are always retained. Default 5,000. */
  readonly keysMax?: number;
}

/**
 * A two-generation cache of key owners. Each key that is looked up enters the young generation. When that is full, it
 * replaces the old generation. A hit in the young generation costs a single `Map` lookup.
 */
export class OwnerCache<Owner extends object | string | number> {
  readonly #ownerOf: (key: string) => Owner;
  readonly #youngMax: number;
  #young: Map<string, Owner> = new Map();
  #old: ReadonlyMap<string, Owner> = new Map();

  /**
   * `ownerOf` must be deterministic, such as `(key) => ketama.serverOf(key)`. Throws `RangeError` for an invalid
   * `keysMax`.
   */
  constructor(ownerOf: (key: string) => Owner, options: OwnerCacheOptions = {}) {
    const { keysMax = 5_000 } = options;
    if (!Number.isInteger(keysMax) || keysMax < 2)
      throw new RangeError(`keysMax must be an integer of at least 2, got ${keysMax}`);
    this.#ownerOf = ownerOf;
    this.#youngMax = Math.floor(keysMax / 2);
  }

  /** The number of cached entries. A key in both generations counts twice. */
  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /** Returns a key's owner. O(1) on a hit, plus the placement's lookup on a miss. */
  ownerOf(key: string): Owner {
    return this.#young.get(key) ?? this.#enter(key);
  }

  #enter(key: string): Owner {
    const owner = this.#old.get(key) ?? this.#ownerOf(key);
    if (this.#young.size === this.#youngMax) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(key, owner);
    return owner;
  }
}
