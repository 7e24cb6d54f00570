/** Options of `shared.cache()`. */
export interface CacheOptions {
  /** How long a value is returned without reloading, in milliseconds. Required. */
  readonly freshMs: number;
  /** How long after `freshMs` the stale value is returned while one instance reloads it, in milliseconds. Default 0. */
  readonly staleMs?: number;
  /** How long after `freshMs` the stale value is returned if loading fails, in milliseconds. Default 0. */
  readonly staleIfErrorMs?: number;
  /** Timeout of the loader, in milliseconds. Default 10,000. */
  readonly loadMs?: number;
  /** Maximum number of entries in each process's local copy. Default 1,000. */
  readonly entriesMax?: number;
  /**
   * Receives errors that no caller sees because a stale value was returned. By default, one warning is emitted if the
   * backend refuses a request.
   */
  readonly onError?: (key: string, error: unknown) => void;
}

/** Options of `cache.get()`. */
export interface CacheGetOptions {
  /** Stops waiting. A load in flight continues, and its result is cached. */
  readonly signal?: AbortSignal | undefined;
}

/** Loads the value of a key. `signal` aborts after `loadMs`, and when the coordinator is closed. */
export type CacheLoader<V> = (key: string, call: { readonly signal: AbortSignal }) => V | Promise<V>;
