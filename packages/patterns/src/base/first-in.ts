/**
 * Finds the oldest entry of a `Map` in amortised O(1), for maps used as FIFO queues or caches. JavaScript engines leave
 * a hole for each deleted key, up to as many as there are live keys, and a new iterator scans all the holes. This class
 * reuses one iterator instead.
 *
 * To move a key to the end, delete it and set it again. A key whose value is replaced in place may be skipped once;
 * call `restart` in that case.
 */
export class FirstIn<K, V> {
  readonly #map: Map<K, V>;
  #entries: Iterator<[K, V], undefined> | undefined;
  #found: readonly [K, V] | undefined;

  constructor(map: Map<K, V>) {
    this.#map = map;
  }

  /** The oldest entry, or undefined if the map is empty. */
  get entry(): readonly [key: K, value: V] | undefined {
    const found = this.#found;
    if (found !== undefined && this.#map.get(found[0]) === found[1]) return found;
    this.#found = this.#next() ?? (this.#map.size > 0 ? this.#next() : undefined);
    return this.#found;
  }

  /** Removes and returns the oldest entry. */
  take(): readonly [key: K, value: V] | undefined {
    const { entry } = this;
    if (entry === undefined) return undefined;
    this.#map.delete(entry[0]);
    // Clear the cache: the same key and value may be inserted again, and would then be the newest entry.
    this.#found = undefined;
    return entry;
  }

  restart(): void {
    this.#entries = undefined;
    this.#found = undefined;
  }

  /** Advances the iterator. Returns undefined at the end, and starts a new iterator on the next call. */
  #next(): readonly [K, V] | undefined {
    this.#entries ??= this.#map.entries();
    const { value } = this.#entries.next();
    if (value === undefined) this.#entries = undefined;
    return value;
  }
}
