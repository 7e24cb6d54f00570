const OWN_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Maps etcd's 64-bit lease ids to ids of at most 2^53 − 1, for clusters of earlier releases. A longer id keeps its
 * lower 53 bits, which contain etcd's counter, or gets the next free number on a collision.
 *
 * @deprecated All etcd lease ids are now supported. Use `leaseIdOf` from `@quorate/cluster/core`.
 */
export class LeaseIds {
  readonly #own = new Map<bigint, number>();
  readonly #taken = new Set<number>();

  /** Assigns an id to an existing lease. Add the short ids first, so that they stay unchanged. */
  add(id: bigint): number {
    let own = lowerBits(id);
    while (own === 0 || this.#taken.has(own)) own = own === Number.MAX_SAFE_INTEGER ? 1 : own + 1;
    this.#taken.add(own);
    this.#own.set(id, own);
    return own;
  }

  /**
   * Returns the id for a lease that a key version refers to. For a lease that was not added, because it has expired,
   * returns an id that no existing lease has, or 0.
   */
  of(id: bigint): number {
    if (id === 0n) return 0;
    const own = this.#own.get(id);
    if (own !== undefined) return own;
    const lower = lowerBits(id);
    return this.#taken.has(lower) ? 0 : lower;
  }
}

const lowerBits = (id: bigint): number => Number(id & OWN_MAX);
