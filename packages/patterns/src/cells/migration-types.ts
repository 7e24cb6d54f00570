import type { CellTableData, Unit } from './cell-table.ts';

/** A command from the migration to a cell. Commands may be lost, delayed or duplicated. */
export type CellCommand =
  /** Copy the unit from `from` and follow its changes. */
  | { readonly kind: 'receive'; readonly unit: Unit; readonly move: number; readonly from: string }
  /** Stop admitting requests and drain those in flight. */
  | { readonly kind: 'fence'; readonly unit: Unit; readonly move: number; readonly to: string }
  /** The source is fenced. Copy the remaining changes. */
  | { readonly kind: 'catch-up'; readonly unit: Unit; readonly move: number }
  /** Start serving the unit, as of this table epoch. */
  | { readonly kind: 'activate'; readonly unit: Unit; readonly move: number; readonly epoch: number }
  /** Redirect requests for the unit to `to`. */
  | {
      readonly kind: 'forward';
      readonly unit: Unit;
      readonly move: number;
      readonly to: string;
      readonly epoch: number;
    }
  /**
   * `clean`: delete the moved unit. `unfence`: resume serving it. `discard`: delete the partial copy. `merge`: return a
   * pinned key to its bucket.
   */
  | { readonly kind: 'clean' | 'unfence' | 'discard' | 'merge'; readonly unit: Unit; readonly move: number };

export type CellConfirmationKind =
  'received' | 'fenced' | 'caught-up' | 'activated' | 'forwarded' | 'cleaned' | 'unfenced' | 'discarded' | 'merged';

/** A cell's confirmation that it has durably executed a command. */
export interface CellConfirmation {
  readonly kind: CellConfirmationKind;
  readonly unit: Unit;
  readonly move: number;
}

/**
 * The phase of a move. It can be rolled back up to and including `catching-up`. Entering `cutting-over` is the commit
 * point, which also changes the table.
 */
export type MoveStep =
  | 'waiting'
  | 'copying'
  | 'fencing'
  | 'catching-up'
  | 'cutting-over'
  | 'redirecting'
  | 'cleaning'
  | 'rolling-back'
  | 'merging';

export interface MoveRecord {
  readonly move: number;
  readonly kind: 'move' | 'unpin';
  readonly unit: Unit;
  /** The source cell. Empty while the move is waiting. */
  readonly from: string;
  readonly to: string;
  readonly step: MoveStep;
  /** The table epoch at which the move committed, or 0 before that. */
  readonly epoch: number;
  /** What has been confirmed in this step. */
  readonly heard: readonly CellConfirmationKind[];
}

/** The migration's durable state. */
export interface MigrationSnapshot {
  readonly table: CellTableData;
  readonly lastMove: number;
  /** Unfinished moves, ordered by number. */
  readonly moves: readonly MoveRecord[];
}

export interface MigrationOptions {
  /** Maximum number of concurrent moves. Default 4. */
  readonly movesMax?: number;
  /** Maximum number of queued moves. Default 65,536. */
  readonly waitingMax?: number;
  /** Interval at which unconfirmed commands are resent. Default 1,000. */
  readonly resendMs?: number;
  /**
   * How long the old cell redirects requests before it deletes the unit. Should exceed the routers' refresh interval.
   * Default 600,000.
   */
  readonly redirectMs?: number;
  /** A move is rolled back if the unit stays fenced for longer than this. Default 10,000. */
  readonly fencedMaxMs?: number;
  /** A move is rolled back if copying takes longer than this. Default: no limit. */
  readonly copyMaxMs?: number;
}

export type MigrationInput =
  | { readonly kind: 'move'; readonly unit: Unit; readonly to: string }
  /** Removes the pin of a key that has been moved to its bucket's cell. */
  | { readonly kind: 'unpin'; readonly key: string }
  | { readonly kind: 'roll-back'; readonly move: number }
  | { readonly kind: 'confirmed'; readonly cell: string; readonly confirmation: CellConfirmation }
  | { readonly kind: 'tick' };

export type MigrationEffect =
  /** Persist `snapshot`. An effect with `after` must wait until that version is durable. */
  | { readonly kind: 'persist'; readonly version: number }
  | { readonly kind: 'planned'; readonly move: number; readonly unit: Unit }
  /** The move was rejected because `waitingMax` is reached. */
  | { readonly kind: 'refused'; readonly unit: Unit }
  | { readonly kind: 'command'; readonly cell: string; readonly command: CellCommand; readonly after: number }
  /** There is a new table for the routers. */
  | { readonly kind: 'publish'; readonly epoch: number; readonly after: number }
  /**
   * `moved` is also reported if the unit was already there. `not-possible` means too many pins, or an unpin of a key
   * that is not pinned or not in its bucket's cell.
   */
  | {
      readonly kind: 'ended';
      readonly move: number;
      readonly unit: Unit;
      readonly outcome: 'moved' | 'rolled-back' | 'unpinned' | 'not-possible';
      readonly after: number;
    }
  /** The move has committed or finished and cannot be rolled back. Start a new move to reverse it. */
  | { readonly kind: 'too-late'; readonly move: number };
