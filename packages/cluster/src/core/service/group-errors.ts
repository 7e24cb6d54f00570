import { CoreError } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { GroupError } from '../../raft/errors.ts';
import { TransportError } from '../../transport/errors.ts';

/** Converts a Raft group's error to a `CoreError`. */
export function fromGroupError(error: Error): CoreError {
  if (error instanceof CoreError) return error;
  if (!(error instanceof GroupError)) return coreError('unavailable', { detail: error.message, cause: error });
  const { outcome, message } = error;
  switch (error.code) {
    case 'overloaded':
      return coreError('too-many-requests', { cause: error, outcome });
    case 'transferring':
      return coreError('not-leader', { cause: error, outcome });
    case 'invalid-configuration':
      return coreError('invalid-request', { detail: message, cause: error, outcome });
    default:
      return coreError(error.code, { cause: error, outcome });
  }
}

/** Converts a transport error to a `CoreError`. */
export function fromTransportError(error: Error): CoreError {
  if (!(error instanceof TransportError)) {
    return coreError('unavailable', { detail: error.message, cause: error, outcome: 'unknown' });
  }
  const { outcome, message } = error;
  switch (error.code) {
    case 'overloaded':
      return coreError('too-many-requests', { cause: error, outcome });
    case 'timed-out':
      return coreError('timed-out', { cause: error, outcome });
    case 'stopped':
      return coreError('stopped', { cause: error, outcome });
    default:
      return coreError('unavailable', { detail: message, cause: error, outcome });
  }
}
