/** What the hooks that change a cell's data receive. `Tx` is the transaction type of the cells' stores. */
export interface HookContext<Tx> {
  readonly tenant: string;
  /** Aborts when the move is rolled back or this mover is replaced. The mover waits for the hook to return. */
  readonly signal: AbortSignal;
  /**
   * Call this first in every transaction that the hook writes in. It rejects if the move has gone on without this call,
   * so that a paused or crashed mover cannot overwrite live data.
   */
  guard(tx: Tx): Promise<void>;
  /** Reports progress, such as `1200 of 5000 rows`. */
  progress(detail: string): void;
}

/** The argument of `copy`, `catchUp` and `verify`. Its `guard` takes a transaction in the cell `to`. */
export interface CopyContext<Tx> extends HookContext<Tx> {
  readonly from: string;
  readonly to: string;
}

/** The application's code that moves a tenant's data. Every hook may be called again after a failure or a crash. */
export interface CellHooks<Tx> {
  /** Replaces the tenant's data in `to` with a copy of that in `from`, which is still serving the tenant. */
  copy(context: CopyContext<Tx>): unknown;
  /**
   * Applies the changes since the last `copy` or `catchUp`, including deletions. It is called until it is fast, and
   * then once more while the tenant is paused. Without it, `copy` runs again during the pause.
   */
  catchUp?(context: CopyContext<Tx>): unknown;
  /** Returns whether both cells have the same data. The tenant is paused. Anything but `true` rolls the move back. */
  verify(context: CopyContext<Tx>): boolean | Promise<boolean>;
  /** Deletes the tenant's data in `cell`: the old cell after a move, or the new one after a rollback. */
  delete(context: HookContext<Tx> & { readonly cell: string }): unknown;
  /**
   * Lists the tenants that have data in `cell`. Only `drain` and `rebalance` need it. Tenants of other buckets are
   * ignored, so it may return all of them.
   */
  tenants?(context: {
    readonly cell: string;
    readonly bucket: number;
    readonly signal: AbortSignal;
  }): Iterable<string> | Promise<Iterable<string>>;
}
