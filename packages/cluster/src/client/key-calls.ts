import type { DeleteRangeResponse, KeyValue, PutResponse, RangeResponse, TxnResponse } from '../protocol/requests.ts';
import type { CallOptions } from '../protocol/statuses.ts';
import type { Bytes, Keys } from './keys.ts';
import type { DeleteOptions, PutOptions, RangeOptions, Transaction } from './operations.ts';
import type { Watcher, WatchOptions } from './watcher.ts';

/** Options for reading keys. */
export interface ReadOptions extends CallOptions {
  /**
   * Reads the connected member's local state, which needs no leader but may be stale. Default `false` (linearizable).
   */
  readonly serializable?: boolean;
}

/** Options for `Client.scan`. */
export interface ScanOptions extends ReadOptions {
  /** Keys fetched per request. Default 1,000. */
  readonly pageSize?: number;
  /** Omits the values: each result has an empty `value`. Default `false`. */
  readonly keysOnly?: boolean;
  /** Reads the state at this revision. Default: the latest. */
  readonly revision?: number;
}

/** The methods of `Client` that recipes use. */
export interface KeyCalls {
  put(key: Bytes, value: Bytes, options?: PutOptions & CallOptions): Promise<PutResponse>;
  get(key: Bytes, options?: ReadOptions & { readonly revision?: number }): Promise<KeyValue | undefined>;
  range(keys: Keys, options?: RangeOptions & ReadOptions): Promise<RangeResponse>;
  scan(keys: Keys, options?: ScanOptions): AsyncGenerator<KeyValue, void>;
  delete(keys: Keys, options?: DeleteOptions & CallOptions): Promise<DeleteRangeResponse>;
  txn(parts: Transaction, options?: CallOptions): Promise<TxnResponse>;
  watch(keys: Keys, options?: WatchOptions): Watcher;
  /** Returns a string that is unique across all clients. */
  unique(): string;
}
