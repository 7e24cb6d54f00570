import type { Signature } from '@quorate/patterns/base';
import { asUnknown, EngineError, type EngineErrorCode, type EngineErrorReason } from '../errors/engine-error.ts';

/** The errors that one request can meet after others have succeeded. The rest are decided before the first change. */
const INTERRUPTIONS: readonly (EngineErrorCode | EngineErrorReason | undefined)[] = [
  'unavailable',
  'timed-out',
  'closed',
  'permission-denied',
  'login-rejected',
  'password-expired',
  'no-space',
];

function rethrow(error: unknown): never {
  const isInterruption =
    error instanceof EngineError && (INTERRUPTIONS.includes(error.code) || INTERRUPTIONS.includes(error.reason));
  throw isInterruption && error.outcome === 'not-applied' ? asUnknown(error) : error;
}

/**
 * Declares a method that changes data with several requests. That one of them was not applied says nothing about the
 * earlier ones, so the outcome of an interrupted call is `unknown`.
 */
export const inSteps = <S extends Signature<'rejects'>>(signature: S): S => ({ ...signature, rethrow });
