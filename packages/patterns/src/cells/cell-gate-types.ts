import type { Unit } from './cell-table.ts';
import type { CellCommand, CellConfirmation } from './migration-types.ts';

/**
 * A cell's state for one unit (a bucket of keys, or a single pinned key). `move` is the number of the move that
 * produced this state, or 0 for an initial assignment.
 */
export type UnitRecord =
  | { readonly kind: 'owned'; readonly move: number; readonly since: number }
  /** No new requests are admitted. For a key, `wasPinned` tells whether it had its own record before the move. */
  | {
      readonly kind: 'fencing' | 'fenced';
      readonly move: number;
      readonly owned: { readonly move: number; readonly since: number };
      readonly to: string;
      readonly wasPinned: boolean;
    }
  /** `hasAll` is set once the final changes have been copied. */
  | { readonly kind: 'receiving'; readonly move: number; readonly from: string; readonly hasAll?: true }
  | { readonly kind: 'moved'; readonly move: number; readonly to: string; readonly epoch: number };

/** A cell's durable record for one bucket. */
export interface BucketRecord {
  /**
   * The highest move of this bucket or its keys that has finished in this cell. Commands up to this number have no
   * effect.
   */
  readonly over: number;
  readonly own: UnitRecord | undefined;
  /** Keys that are pinned separately from the bucket, or are being moved. */
  readonly keys: readonly (readonly [key: string, record: UnitRecord])[];
}

export interface CellRequest {
  readonly key: string;
  /** The epoch of the table that routed the request. */
  readonly epoch: number;
  /** Set to the move number if the request follows an `ask` redirect. */
  readonly asking?: number;
}

export type Admission =
  /** Serve the request, then report `finished`. */
  | { readonly kind: 'accept'; readonly unit: Unit }
  /** Permanent redirect. Fetch a table of at least this epoch. */
  | { readonly kind: 'moved'; readonly to: string; readonly epoch: number }
  /** Temporary redirect. Send only this request to `to`, with `asking` set to `move`. */
  | { readonly kind: 'ask'; readonly to: string; readonly move: number }
  /** The unit is being moved and no cell serves it at the moment. Retry shortly. */
  | { readonly kind: 'try-later' }
  /** The request was routed with an outdated table. Fetch one of at least this epoch. */
  | { readonly kind: 'stale-table'; readonly epoch: number }
  /** This cell has no record of the unit. Fetch the latest table. */
  | { readonly kind: 'not-here' };

export type GateInput =
  | CellCommand
  /** The requested `copy` (`received`) or `catch-up` (`caught-up`) is complete and durable. */
  | { readonly kind: 'received'; readonly unit: Unit; readonly move: number }
  | { readonly kind: 'caught-up'; readonly unit: Unit; readonly move: number }
  /** The requested `copy` or `catch-up` failed. It will be requested again. */
  | { readonly kind: 'copy-failed'; readonly unit: Unit; readonly move: number }
  /** An admitted request has finished. `unit` is the one returned by `admit`. */
  | { readonly kind: 'finished'; readonly unit: Unit; readonly key: string };

/** Effects must run in order. In particular, a `delete` must finish before a later `copy` starts. */
export type GateEffect =
  /** Make the record durable before any later confirmation or request. */
  | { readonly kind: 'persist'; readonly bucket: number; readonly record: BucketRecord }
  /**
   * Copy the unit's data from `from` and follow its changes, then report `received`. For a bucket, exclude keys pinned
   * elsewhere. Always report the outcome, because no other copy starts until this one ends.
   */
  | { readonly kind: 'copy'; readonly unit: Unit; readonly move: number; readonly from: string }
  /** Copy the changes made before the source was fenced, stop following it, then report `caught-up`. */
  | { readonly kind: 'catch-up'; readonly unit: Unit; readonly move: number; readonly from: string }
  /** Delete this cell's data for the unit. For a bucket, keep the keys pinned to this cell. */
  | { readonly kind: 'delete'; readonly unit: Unit }
  /** Send to the `Migration` once the bucket's record is durable. */
  | { readonly kind: 'confirm'; readonly confirmation: CellConfirmation };
