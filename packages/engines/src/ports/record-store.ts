/** Records and logs, whose writes can be fenced by a lease. */

/** Identifies the lease under which a write is made, so that the backend can reject a former holder. */
export interface Fence {
  /** The name of the lease. */
  readonly name: string;
  /** The holder's fencing token. */
  readonly token: bigint;
}

/** A record's value and revision. */
export interface StoredRecord {
  /** The stored bytes. */
  readonly value: Uint8Array;
  /** Greater than 0 and than every earlier revision of the key, even if the key was deleted in between. */
  readonly revision: bigint;
}

/** One write of {@link RecordBatches.replaceEach}. */
export interface RecordReplacement {
  readonly key: string;
  readonly value: Uint8Array;
  /** The revision that the record must have. */
  readonly ifRevision: bigint;
  /** The write is left out unless this lease is held, checked atomically. */
  readonly under?: Fence | undefined;
}

/** Reads and writes many records in one request. The results are in the order of the arguments. */
export interface RecordBatches {
  /** Like `get`, for each key. */
  getEach(keys: readonly string[]): Promise<readonly (StoredRecord | undefined)[]>;
  /**
   * Like `put`, for existing records without an expiry. Returns the new revisions, and undefined for a write that was
   * not made. It may leave out any, such as that of a locked record.
   */
  replaceEach(writes: readonly RecordReplacement[]): Promise<readonly (bigint | undefined)[]>;
}

/** A part of a listing of keys. */
export interface KeyPage {
  /** The smallest key of interest. */
  readonly from: string;
  /** The number of keys of interest. */
  readonly limit: number;
}

/** A key-value store with compare-and-set. */
export interface RecordStore extends Partial<RecordBatches> {
  /** True if common server configurations evict records or lose them on restart. */
  readonly isVolatile?: boolean;
  /** Reads a record. `after` is a lease that the caller holds: the read must not be served from an older state. */
  get(key: string, after?: Fence): Promise<StoredRecord | undefined>;
  /**
   * Writes `value` if the key's revision equals `ifRevision`, where `0n` means that the key must not exist. An
   * undefined `value` deletes the key. Returns the new revision, or the current one if nothing was stored (`0n` for no
   * record).
   *
   * With `under`, rejects with `lease-lost` unless that lease is held, checked atomically with the write.
   */
  put(
    key: string,
    value: Uint8Array | undefined,
    ifRevision: bigint,
    under?: Fence,
    /**
     * `kept` preserves an expiry set by `expire`, which a write may otherwise clear. A number sets the expiry in
     * milliseconds, atomically with the write. A backend that supports this returns `ttlApplied`, even if
     * nothing was stored.
     */
    expiry?: 'kept' | number,
  ): Promise<{ readonly stored: boolean; readonly revision: bigint; readonly ttlApplied?: true }>;
  /**
   * Lists the keys that start with `prefix` and their revisions, sorted by their UTF-8 bytes. With `page`, the caller
   * needs only the first `limit` keys that are not less than `from`, which starts with `prefix`. A store may ignore it.
   */
  list(prefix: string, page?: KeyPage): Promise<readonly { readonly key: string; readonly revision: bigint }[]>;
  /** Deletes those of the distinct records that still have their revision, in one request. */
  deleteEach?(records: readonly { readonly key: string; readonly revision: bigint }[]): Promise<void>;
  /** Lists only the keys, in any order. Implement it if reading revisions is expensive. */
  keys?(prefix: string): Promise<readonly string[]>;
  /** Returns the smallest key that is not less than `from`, in byte order. Lets callers skip large key ranges. */
  firstKey?(from: string): Promise<string | undefined>;
  /**
   * Schedules the record, and an ended lease of the same name, for deletion some time after `afterMs`. A later call
   * replaces the schedule. Without this method, records stay until they are deleted.
   */
  expire?(key: string, afterMs: number): Promise<void>;
  /**
   * Deletes the record if it has expired, and returns whether it did. Omit it if the server does so promptly itself.
   */
  removeIfOver?(key: string): Promise<boolean>;
  /**
   * Returns whether the record has expired, without deleting it. Used inside a transaction, where another transaction
   * may be deleting the record.
   */
  isOver?(key: string): Promise<boolean>;
  /**
   * Yields the existing keys, oldest change first, and then each change. An undefined `revision` means a deletion. With
   * `need` set to `latest`, superseded changes may be skipped. Without this method, `list` is polled.
   */
  watch?(
    prefix: string,
    signal: AbortSignal,
    need?: 'latest',
  ): AsyncIterable<{ readonly key: string; readonly revision: bigint | undefined }>;
}

/** Append-only logs, which hold the journals of sagas. */
export interface LogStore {
  /**
   * Appends `entry` if `position` is the next one, counting from `0n`, and otherwise returns false. With `under`,
   * rejects with `lease-lost` unless that lease is held.
   */
  append(log: string, position: bigint, entry: Uint8Array, under?: Fence): Promise<boolean>;
  /** Reads up to `limit` entries, starting at position `from`. */
  read(log: string, from: bigint, limit: number): Promise<readonly Uint8Array[]>;
  /** Like `read` from position `0n`, for each of several logs, in one request. */
  readEach?(logs: readonly string[], limit: number): Promise<readonly (readonly Uint8Array[])[]>;
  /** Deletes a log, so that its next position is `0n`. */
  remove(log: string, under?: Fence): Promise<void>;
}
