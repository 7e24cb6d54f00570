/** A key and its metadata in etcd's data model, which Quorate clusters share. */

export interface KeyValue {
  readonly key: string;
  readonly value: Uint8Array;
  /** The revision at which the key was created. Revisions are global to the store and only increase. */
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  /** The id of the lease that the key is attached to, or `0n`. */
  readonly lease: bigint;
}

/** A condition of a transaction. Both revisions of a missing key are `0n`. */
export interface Condition {
  readonly key: string;
  readonly target: 'create' | 'mod';
  readonly result: 'equal' | 'greater';
  readonly revision: bigint;
}

export interface Range {
  readonly kind: 'range';
  /** The key to read. With `within`, also reads all later keys that have that prefix. */
  readonly from: string;
  readonly within?: string;
  /** Returns only keys created at this revision. */
  readonly createRevision?: bigint;
  readonly sortBy?: 'create';
  readonly limit?: number;
  readonly keysOnly?: boolean;
}

export type Step =
  | Range
  /** `keepsLease` keeps the key attached to its current lease, if any. The key must exist. */
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: Uint8Array;
      readonly lease?: bigint;
      readonly keepsLease?: boolean;
      /** A full Quorate cluster refuses such a put, unless it replaces a value without growing it much. */
      readonly isNewWork?: boolean;
    }
  /** With `within`, also deletes all later keys that have that prefix. */
  | { readonly kind: 'delete'; readonly key: string; readonly within?: string };

export interface TxnAnswer {
  readonly succeeded: boolean;
  /** The revision of the store after the transaction. */
  readonly revision: bigint;
  /** The result of each range step, in order. */
  readonly found: readonly (readonly KeyValue[])[];
}

export interface Change {
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly revision: bigint | undefined;
}

export interface Keyspace {
  /**
   * Atomically runs `then` if all conditions hold, or else `otherwise`. Rejects with `unavailable` if the lease of a
   * put has ended.
   */
  txn(
    conditions: readonly Condition[],
    then: readonly Step[],
    otherwise?: readonly Step[],
    timeoutMs?: number,
  ): Promise<TxnAnswer>;
  /** Grants a lease with an `id` below 2^53. Returns false, and does nothing, if that id exists. */
  grant(id: bigint, ttlSeconds: number): Promise<boolean>;
  /**
   * Renews a lease and returns its granted TTL, or 0 if it does not exist. A response after `timeoutMs` is useless to
   * the caller.
   */
  keepAlive(id: bigint, timeoutMs: number): Promise<number>;
  /** Revokes a lease and deletes its keys. Returns false if it does not exist. */
  revoke(id: bigint): Promise<boolean>;
  /**
   * Yields the changes under a prefix in order, starting at revision `from`. Yields undefined if the history has been
   * compacted. Ends when the connection closes.
   */
  changes(within: string, from: bigint, signal: AbortSignal): AsyncIterable<ChangeBatch | undefined>;
}

export interface ChangeBatch {
  readonly revision: bigint;
  readonly changes: readonly Change[];
}

export const one = (from: string): Range => ({ kind: 'range', from });

export const NOTHING: Uint8Array = new Uint8Array(0);

/** Returns the exclusive end of a prefix range. UTF-8 never contains 0xff, so the last byte can be incremented. */
export function endOf(prefix: string): Buffer {
  const end = Buffer.from(prefix);
  end[end.length - 1]! += 1;
  return end;
}
