import { BrandedError } from '@quorate/patterns/base';
import type { CellMove } from '../control/status.ts';

/**
 * Why a move did not succeed.
 *
 * - `cancelled`: the signal aborted, or the coordinator was closed.
 * - `verification-failed`: the hook `verify` did not return true.
 * - `pause-exceeded`: the tenant was paused for `pauseMaxMs`.
 * - `step-failed`: a hook or a cell's database kept failing.
 * - `interrupted`: an earlier mover started the rollback, or left an unfinished move in the same bucket.
 */
export type MoveFailure = 'cancelled' | 'verification-failed' | 'pause-exceeded' | 'step-failed' | 'interrupted';

/** How a move ended. */
export interface CellMoveResult extends Omit<CellMove, 'step'> {
  /** An `unfinished` move stays in the table until it is resumed. */
  readonly outcome: 'moved' | 'rolled-back' | 'unfinished';
  /** Undefined if the outcome is `moved`. */
  readonly reason: MoveFailure | undefined;
  /** The last error of a hook or of a cell's database, unless the outcome is `moved`. */
  readonly error: unknown;
  /** How long this mover kept the tenants paused, in milliseconds. */
  readonly pausedMs: number;
}

/** The argument of `onProgress`. */
export type MoveProgress =
  /** Another mover holds the lock, or the control plane is unreachable. */
  | { readonly kind: 'waiting'; readonly error?: unknown }
  /** The call is about to start this many moves. */
  | { readonly kind: 'planned'; readonly moves: number }
  /** The move has entered `move.step`. */
  | { readonly kind: 'step'; readonly move: CellMove }
  /** A hook has called `progress`. */
  | { readonly kind: 'detail'; readonly move: CellMove; readonly detail: string }
  /** An attempt has failed, and may be repeated. */
  | { readonly kind: 'error'; readonly move: CellMove; readonly error: unknown }
  | { readonly kind: 'ended'; readonly result: CellMoveResult };

/** A call that moves tenants did not do everything that it was asked to. No data is lost. */
export class CellMoveError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.CellMoveError';
  override readonly name = 'CellMoveError';
  /** `rolled-back`: the tenants that did not move are served where they were. `unfinished`: call `resume()`. */
  readonly code: 'rolled-back' | 'unfinished';
  readonly reason: MoveFailure;
  /** Every move that the call worked on, including those that succeeded. */
  readonly results: readonly CellMoveResult[];

  /** @internal */
  constructor(
    message: string,
    details: Pick<CellMoveError, 'code' | 'reason' | 'results'> & { readonly cause?: unknown },
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = details.code;
    this.reason = details.reason;
    this.results = details.results;
  }
}

/** Names what moves, for messages. */
export const subjectOf = ({ tenant, bucket }: Pick<CellMove, 'tenant' | 'bucket'>): string =>
  tenant === undefined ? `bucket ${bucket}` : `tenant ${tenant}`;
