import type { RegisterFailure } from './register-types.ts';

/**
 * Why a register operation failed.
 *
 * - `contended`: too many proposers are changing the register concurrently.
 * - `timed-out`: too few acceptors responded.
 * - `deleted`: the register was garbage-collected while the change was in flight.
 * - `full`: the acceptors have no room for another register.
 * - `busy`: this proposer has too many calls in flight.
 * - `disk-failed`: the proposer could not save its state.
 * - `closed`: the proposer was closed.
 */
export type RegisterErrorCode = RegisterFailure | 'disk-failed' | 'closed';

const MESSAGES: Record<RegisterFailure, string> = {
  contended: 'other proposers kept changing the register concurrently; route its changes through one proposer',
  'timed-out': 'too few acceptors responded in time; check which are down',
  deleted: 'the register was deleted during the change and is being erased',
  full: 'acceptors have no room for another register: raise keysMax, or collect tombstones',
  busy: 'this proposer has too many calls in flight; wait for some to finish, or raise changesMax',
};

/** A failed register operation. `outcome` tells whether it may have taken effect. */
export class RegisterError extends Error {
  override readonly name = 'RegisterError';
  readonly code: RegisterErrorCode;
  readonly outcome: 'not-applied' | 'unknown';
  /** Whether a retry may succeed. If `outcome` is `unknown`, retry only an idempotent change. */
  readonly retryable: boolean;

  constructor(code: RegisterErrorCode, outcome: 'not-applied' | 'unknown', message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.outcome = outcome;
    this.retryable = code !== 'disk-failed' && code !== 'closed';
  }

  static of(what: string, reason: RegisterFailure, outcome: 'not-applied' | 'unknown'): RegisterError {
    const doubt = outcome === 'unknown' ? '; it may have happened' : '';
    return new RegisterError(reason, outcome, `${what}: ${MESSAGES[reason]}${doubt}`);
  }
}
