import { KvError, type KvErrorCode } from '@quorate/cluster/kv';
import { type EngineError, messageOf } from '../../runtime/errors/engine-error.ts';

export const snapshotExpired = (): KvError =>
  new KvError('snapshot-expired', 'the snapshot was idle for too long, and its versions have been removed', {
    retryable: true,
  });

/** Translates an error of the backend. `mayHaveCommitted` is false for reads, and for errors before `commit`. */
export function toKvError(error: unknown, mayHaveCommitted: boolean): KvError {
  if (error instanceof KvError) return error;
  const { retryable = false, outcome } = error as Partial<EngineError>;
  return new KvError(codeOf(error as Partial<EngineError>), messageOf(error), {
    retryable,
    outcome: mayHaveCommitted && outcome !== 'not-applied' ? 'unknown' : 'not-applied',
    cause: error,
  });
}

function codeOf({ code, reason }: Partial<EngineError>): KvErrorCode {
  if (reason === 'login-rejected') return 'unauthenticated';
  if (reason === 'permission-denied' || reason === 'too-large') return reason;
  if (code === 'not-prepared') return 'unsupported';
  return code === 'timed-out' || code === 'unsupported' || code === 'invalid-argument' ? code : 'unavailable';
}
