/** The data model of etcd, which Quorate's own cluster has as well: keys with revisions, leases that keys live by, and transactions over both. */

export interface KeyValue {
  readonly key: string;
  readonly value: Uint8Array;
  /** One count for the whole store, so that it only ever grows. */
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  /** 0n for none. */
  readonly lease: bigint;
}

/** Of a key that does not exist, both revisions are 0n. */
export interface Condition {
  readonly key: string;
  readonly target: 'create' | 'mod';
  readonly result: 'equal' | 'greater';
  readonly revision: bigint;
}

export interface Range {
  readonly kind: 'range';
  /** This key, and all after it that begin with `within`, if that is given. */
  readonly from: string;
  readonly within?: string;
  /** Only those. */
  readonly createRevision?: bigint;
  readonly sortBy?: 'create';
  readonly limit?: number;
  readonly keysOnly?: boolean;
}

export type Step =
  | Range
  /** `keepsLease`: the one that it has, if any; only for a key that is there. */
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: Uint8Array;
      readonly lease?: bigint;
      readonly keepsLease?: boolean;
    }
  /** `within`: this key, and all after it that begin so. */
  | { readonly kind: 'delete'; readonly key: string; readonly within?: string };

export interface TxnAnswer {
  readonly succeeded: boolean;
  /** Of the store, with what the transaction wrote. */
  readonly revision: bigint;
  /** What each range found, in their order. */
  readonly found: readonly (readonly KeyValue[])[];
}

export interface Change {
  readonly key: string;
  /** Undefined: the key is gone. */
  readonly revision: bigint | undefined;
}

export interface Keyspace {
  /** `then` if all conditions hold, otherwise `otherwise`, in one step. Rejects with `unavailable` when the lease of a put has ended. */
  txn(
    conditions: readonly Condition[],
    then: readonly Step[],
    otherwise?: readonly Step[],
    patienceMs?: number,
  ): Promise<TxnAnswer>;
  /** `id`: below 2^53. False, and nothing is done, when there is one of that id. */
  grant(id: bigint, ttlSeconds: number): Promise<boolean>;
  /** Gives the time for which the lease was granted, and now is again; 0 when there is none. `patienceMs`: what comes later is of no use. */
  keepAlive(id: bigint, patienceMs: number): Promise<number>;
  /** With all its keys. False when there was none. */
  revoke(id: bigint): Promise<boolean>;
  /** All changes under a prefix from that revision on, in their order. Ends when the connection does; `undefined`: the history is gone. */
  changes(within: string, from: bigint, signal: AbortSignal): AsyncIterable<ChangeBatch | undefined>;
}

export interface ChangeBatch {
  readonly revision: bigint;
  readonly changes: readonly Change[];
}

export const one = (from: string): Range => ({ kind: 'range', from });

export const NOTHING: Uint8Array = new Uint8Array(0);

/** The first key after all that begin so. No UTF-8 ends in a byte that has no next one. */
export function endOf(prefix: string): Buffer {
  const end = Buffer.from(prefix);
  end[end.length - 1]! += 1;
  return end;
}
