export interface CacheOptions {
  /** Up to this age a value is given without a question to its source. */
  readonly freshMs: number;
  /** For so long after that the old value is given at once, while one instance fetches a new one. Default 0. */
  readonly staleMs?: number;
  /** For so long after `freshMs` the old value is given when its source fails. Default 0. */
  readonly staleIfErrorMs?: number;
  /** How long `load` may take. Default 10,000. */
  readonly loadMs?: number;
  /** Keys that each process keeps by itself. Default 1,000. */
  readonly entriesMax?: number;
  /** Told of errors that no caller sees, because the old value was given. Default: one warning when the engine refuses. */
  readonly onError?: (key: string, error: unknown) => void;
}

export interface CacheGetOptions {
  /** Gives up waiting. What is being fetched is kept for others. */
  readonly signal?: AbortSignal | undefined;
}

export type CacheLoader<V> = (key: string, call: { readonly signal: AbortSignal }) => V | Promise<V>;
