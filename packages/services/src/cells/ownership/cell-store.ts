/** One row of a cell's ownership table. */
export interface OwnershipRow {
  /** Starts at 1, and increases with each write. */
  readonly revision: number;
  /** JSON that only Quorate interprets. */
  readonly value: string;
}

/**
 * The ownership table in a cell's own database, with one row per bucket. `Tx` is the driver's transaction type. Get one
 * from `postgresCellStore()`, `mysqlCellStore()` or `memoryCellStore()`, or implement it for another database.
 */
export interface CellStore<Tx> {
  /** Creates the table if necessary, and inserts each `values[bucket]` whose row is missing. */
  create(values: readonly string[]): Promise<void>;
  /** Returns the values of all rows, ordered by bucket. */
  list(): Promise<readonly string[]>;
  /** Reads the latest committed row, without locking it. */
  read(bucket: number): Promise<OwnershipRow | undefined>;
  /**
   * Reads the latest committed row, whatever the snapshot of `tx`, and share-locks it until `tx` ends. Rejects if that
   * is not possible.
   */
  readLocked(tx: Tx, bucket: number): Promise<OwnershipRow | undefined>;
  /**
   * Replaces the row if it has this revision, and returns whether it did. It waits for the transactions that have
   * locked
   * the row, and later ones must queue behind it. It should reject after about a second, so that they can continue.
   */
  write(bucket: number, value: string, ifRevision: number): Promise<boolean>;
}
