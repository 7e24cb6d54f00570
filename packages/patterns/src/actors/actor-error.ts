import { BrandedError } from '../base/errors/branded-error.ts';
import type { AskFailure } from './asks.ts';
import type { Rejection } from './turn-types.ts';

/**
 * Why an ask failed.
 *
 * - `refused`: the mailbox is full. Retry when it has space.
 * - `dropped`: the full mailbox dropped the message under its overflow policy.
 * - `unknown-actor`, `stopped`: the actor does not exist, or has stopped.
 * - `deadlock`: the caller and the callee wait for each other. `circle` lists the cycle.
 * - `expired`: the deadline passed before the message was handled.
 * - `timed-out`: the deadline passed before the reply arrived.
 * - `too-many`: too many asks are pending.
 * - `too-deep`: the call chain is too long.
 * - `failed`: the handler threw; see `cause`.
 * - `closed`: the actor system was closed.
 */
export type ActorErrorCode =
  | 'refused'
  | 'dropped'
  | 'unknown-actor'
  | 'stopped'
  | 'deadlock'
  | 'expired'
  | 'timed-out'
  | 'too-many'
  | 'too-deep'
  | 'failed'
  | 'closed';

const RETRYABLE: readonly ActorErrorCode[] = ['refused', 'dropped', 'deadlock', 'expired', 'timed-out', 'too-many'];

/** The error with which a failed ask rejects. */
export class ActorError extends BrandedError {
  /** @internal */
  static override readonly brand: string = 'quorate.ActorError';
  override readonly name = 'ActorError';
  readonly code: ActorErrorCode;
  /** Whether a later retry may succeed. If the outcome is unknown, retry only if the receiver is idempotent. */
  readonly retryable: boolean;
  /** `not-applied` means that no handler has received the message or ever will. */
  readonly outcome: 'not-applied' | 'unknown';
  /** For a deadlock, the cycle of waiting actors. The first and last entries are the same. */
  readonly circle: readonly string[] | undefined;

  constructor(
    code: ActorErrorCode,
    message: string,
    more: {
      readonly outcome: 'not-applied' | 'unknown';
      readonly circle?: readonly string[];
      readonly cause?: unknown;
    },
  ) {
    super(message, more.cause === undefined ? undefined : { cause: more.cause });
    this.code = code;
    this.retryable = RETRYABLE.includes(code);
    this.outcome = more.outcome;
    this.circle = more.circle;
  }
}

export const UNKNOWN: { readonly outcome: 'unknown' } = { outcome: 'unknown' };
export const NOT_APPLIED: { readonly outcome: 'not-applied' } = { outcome: 'not-applied' };

export function deadlockError(circle: readonly string[], outcome: 'not-applied' | 'unknown'): ActorError {
  return new ActorError('deadlock', circle.join(' waits for '), { outcome, circle });
}

/** Creates the error for a message that the scheduler rejected. */
export function errorOfRejection(actor: string, rejection: Rejection): ActorError {
  switch (rejection.why) {
    case 'deadlock':
      return deadlockError(rejection.circle, 'not-applied');
    case 'stash-full':
      return new ActorError('refused', `the stash of ${actor} is full`, UNKNOWN);
    case 'refused':
      return new ActorError('refused', `the mailbox of ${actor} is full: slow down and retry later`, NOT_APPLIED);
    case 'dropped':
      return new ActorError('dropped', `the mailbox of ${actor} is full`, NOT_APPLIED);
    case 'expired':
      return new ActorError('expired', `the deadline passed before ${actor} could handle the message`, NOT_APPLIED);
    case 'stopped':
      return new ActorError('stopped', `${actor} has stopped`, NOT_APPLIED);
    case 'unknown-actor':
      return new ActorError('unknown-actor', `there is no actor ${actor}: spawn it first`, NOT_APPLIED);
    case 'too-deep':
      return new ActorError('too-deep', `the call chain to ${actor} is too deep`, NOT_APPLIED);
  }
}

export function errorOfFailure(failure: AskFailure): ActorError {
  switch (failure.why) {
    case 'timed-out':
      return new ActorError('timed-out', 'no reply before the deadline; the message may have been handled', UNKNOWN);
    case 'no-time-left':
      return new ActorError('expired', 'the deadline passed before the message was sent', NOT_APPLIED);
    case 'too-many':
      return new ActorError('too-many', 'too many asks are waiting for replies', NOT_APPLIED);
    case 'refused':
      return new ActorError('refused', failure.because, NOT_APPLIED);
    case 'lost':
    case 'cancelled':
      return new ActorError('closed', 'the ask was cancelled or its target was lost', UNKNOWN);
  }
}
