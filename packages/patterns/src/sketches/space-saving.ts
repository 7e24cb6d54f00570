/**
 * Space-Saving finds the most frequent keys of a stream in fixed memory. Metwally, Agrawal and El Abbadi, "Efficient
 * Computation of Frequent and Top-k Elements in Data Streams", ICDT 2005.
 *
 * With m counters and a total count of N, every key that occurs more than N/m times is tracked. A count is never too
 * low, and is too high by at most its `error`, which is at most N/m. An untracked key takes over the smallest counter
 * and inherits its count as the error. A binary heap finds that counter in O(log m) for any weight.
 */

export interface HeavyHitter<Key> {
  readonly key: Key;
  /** An upper bound on the key's true count, which it exceeds by at most `error`. */
  readonly count: number;
  readonly error: number;
}

export class SpaceSaving<Key> {
  readonly counters: number;
  #total = 0;
  /**
   * An upper bound on an untracked key's count while counters are free. Non-zero only after merging a smaller summary.
   */
  #unseen = 0;
  readonly #slots = new Map<Key, number>();
  readonly #keys: Key[] = [];
  readonly #counts: Float64Array;
  readonly #errors: Float64Array;
  /** A min-heap of slots by count, and each slot's index in the heap. */
  readonly #heap: Int32Array;
  readonly #heapIndexes: Int32Array;

  /** @param counters The number of keys to track. See `spaceSavingCounters`. */
  constructor(counters: number) {
    if (!Number.isInteger(counters) || counters < 1)
      throw new RangeError(`counters must be a positive integer, not ${counters}`);
    this.counters = counters;
    this.#counts = new Float64Array(counters);
    this.#errors = new Float64Array(counters);
    this.#heap = new Int32Array(counters);
    this.#heapIndexes = new Int32Array(counters);
  }

  /** The total weight added. */
  get total(): number {
    return this.#total;
  }

  /** Adds `weight`, which is positive and finite, to a key. O(log counters). */
  add(key: Key, weight: number = 1): void {
    if (!(weight > 0 && weight < Number.POSITIVE_INFINITY))
      throw new RangeError(`weight must be positive, not ${weight}`);
    this.#total += weight;
    let slot = this.#slots.get(key);
    if (slot === undefined) slot = this.#admit(key);
    this.#counts[slot]! += weight;
    this.#sink(this.#heapIndexes[slot]!);
  }

  /** Returns a key's estimate, or undefined if it is not tracked. Its count is then at most `floor`. */
  get(key: Key): HeavyHitter<Key> | undefined {
    const slot = this.#slots.get(key);
    return slot === undefined ? undefined : this.#at(slot);
  }

  /**
   * An upper bound on the count of any untracked key. It is 0 while counters are free, unless a smaller, full summary
   * was merged in.
   */
  get floor(): number {
    return this.#keys.length < this.counters ? this.#unseen : this.#counts[this.#heap[0]!]!;
  }

  /**
   * Returns the keys with the highest counts, in descending order. A key's rank is guaranteed if its count − error
   * exceeds the next key's count. O(m log m).
   */
  top(length: number = this.counters): HeavyHitter<Key>[] {
    return this.#keys
      .map((_, slot) => this.#at(slot))
      .sort((a, b) => b.count - a.count || a.error - b.error)
      .slice(0, length);
  }

  /**
   * A summary of both streams, with as many counters as this one. Agarwal et al., "Mergeable Summaries", PODS 2012,
   * section 3. O(m log m).
   */
  merged(other: SpaceSaving<Key>): SpaceSaving<Key> {
    const all: HeavyHitter<Key>[] = [];
    for (const mine of this.top()) {
      const theirs = other.get(mine.key) ?? { count: other.floor, error: other.floor };
      all.push({ key: mine.key, count: mine.count + theirs.count, error: mine.error + theirs.error });
    }
    for (const { key, count, error } of other.top())
      if (!this.#slots.has(key)) all.push({ key, count: count + this.floor, error: error + this.floor });
    all.sort((a, b) => b.count - a.count);
    const merged = new SpaceSaving<Key>(this.counters);
    for (const { key, count, error } of all.slice(0, this.counters)) {
      merged.add(key, count);
      merged.#errors[merged.#slots.get(key)!] = error;
    }
    merged.#total = this.#total + other.#total;
    // Every tracked count is at least this bound.
    merged.#unseen = this.floor + other.floor;
    return merged;
  }

  #at(slot: number): HeavyHitter<Key> {
    return { key: this.#keys[slot]!, count: this.#counts[slot]!, error: this.#errors[slot]! };
  }

  /** Assigns a free counter to a key, or else evicts the smallest one. */
  #admit(key: Key): number {
    let slot = this.#keys.length;
    if (slot < this.counters) {
      this.#keys.push(key);
      this.#counts[slot] = this.#unseen;
      this.#errors[slot] = this.#unseen;
      this.#heap[slot] = slot;
      this.#heapIndexes[slot] = slot;
      this.#rise(slot);
    } else {
      slot = this.#heap[0]!;
      this.#slots.delete(this.#keys[slot]!);
      this.#keys[slot] = key;
      this.#errors[slot] = this.#counts[slot]!;
    }
    this.#slots.set(key, slot);
    return slot;
  }

  /** Moves a new counter to the root, since no counter is smaller. It sifts down after its weight is added. */
  #rise(start: number): void {
    let index = start;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      this.#swap(index, parent);
      index = parent;
    }
  }

  #sink(start: number): void {
    const size = this.#keys.length;
    let index = start;
    for (;;) {
      let least = 2 * index + 1;
      if (least >= size) return;
      if (least + 1 < size && this.#countAt(least + 1) < this.#countAt(least)) least += 1;
      if (this.#countAt(index) <= this.#countAt(least)) return;
      this.#swap(index, least);
      index = least;
    }
  }

  #countAt(index: number): number {
    return this.#counts[this.#heap[index]!]!;
  }

  #swap(a: number, b: number): void {
    const slot = this.#heap[a]!;
    this.#heap[a] = this.#heap[b]!;
    this.#heap[b] = slot;
    this.#heapIndexes[this.#heap[a]!] = a;
    this.#heapIndexes[slot] = b;
  }
}
