/** The results and options of the key-value API. */
import type { KvKey } from './encoding/keys.ts';
import type { KvCallOptions } from './store.ts';

/** A key that exists, with its value. */
export interface KvEntry<T = unknown> {
  /** The key. */
  readonly key: KvKey;
  /** A copy of the stored value. */
  readonly value: T;
  /** Identifies the commit that wrote the value: 20 hexadecimal digits, which increase with every write of the key. */
  readonly versionstamp: string;
}

/** The result of reading a key. If the key does not exist, `value` and `versionstamp` are null. */
export type KvEntryMaybe<T = unknown> =
  KvEntry<T> | { readonly key: KvKey; readonly value: null; readonly versionstamp: null };

/** The result of a successful write. */
export interface KvCommitted {
  /** Always true. */
  readonly ok: true;
  /** The versionstamp of the keys that were written. */
  readonly versionstamp: string;
}

/** Options of a read. */
export interface KvReadOptions extends KvCallOptions {
  /** Accepted for compatibility with Deno KV. Every read is strongly consistent. */
  readonly consistency?: 'strong' | 'eventual' | undefined;
}

/** Options of `list` and `keys`. */
export interface KvListOptions extends KvReadOptions {
  /** The maximum number of entries. Default: no limit. */
  readonly limit?: number | undefined;
  /** The `cursor` of an earlier iterator with the same selector, to continue where it stopped. */
  readonly cursor?: string | undefined;
  /** Whether to return the keys in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The number of entries per request, at most 1,000. Default: `limit` up to 500, or else 100. */
  readonly batchSize?: number | undefined;
}

/** Options of `set`. */
export interface KvSetOptions {
  /** Deletes the key after this many milliseconds, by the caller's clock. It may remain visible for a moment longer. */
  readonly expireIn?: number | undefined;
}

/** Options of `transaction`. */
export interface KvTransactionOptions extends KvCallOptions {
  /** The time limit for all attempts, in milliseconds. A commit that has been sent is awaited. Default: 30,000. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `watch`. */
export interface KvWatchOptions extends KvCallOptions {
  /** Accepted for compatibility with Deno KV. The stream emits only when a versionstamp has changed. */
  readonly raw?: boolean | undefined;
}
