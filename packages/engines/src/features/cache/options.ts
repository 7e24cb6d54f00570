/** Options of `shared.cache()`. */
export interface CacheOptions {
  /** How long a value is returned without reloading, in milliseconds. Required. */
  readonly freshMs: number;
  /** How long after `freshMs` the stale value is returned while one instance reloads it, in milliseconds. Default 0. */
  readonly staleMs?: number;
  /**
   * How long after `freshMs` the stale value is returned if loading fails, in milliseconds. Default 0.
   *
   * Meanwhile, one instance retries every second.
   */
  readonly staleIfErrorMs?: number;
  /** Timeout of the loader, in milliseconds. Default 10,000. */
  readonly loadMs?: number;
  /** Maximum number of entries in each process's local copy, within a quarter of its heap. Default 1,000. */
  readonly entriesMax?: number;
  /**
   * Receives errors that no caller sees because a stale value was returned. By default, one warning is emitted if the
   * backend refuses a request.
   */
  readonly onError?: (key: string, error: unknown) => void;
}

/** Options of `cache.get()`. */
export interface CacheGetOptions<V = unknown> {
  /**
   * The loader for this call, in place of that of the cache. Its value is served to every caller with this key, so put
   * whatever it depends on, such as a tenant, in the key. Required if the cache has no loader.
   */
  readonly load?: CacheLoader<V> | undefined;
  /** Stops waiting. A load in flight continues, and its result is cached. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Loads the value of a key. `signal` aborts after `loadMs`, and when the coordinator is closed.
 *
 * If it needs another cached value, use a second cache with a shorter `loadMs`.
 */
export type CacheLoader<V> = (key: string, call: { readonly signal: AbortSignal }) => V | Promise<V>;
