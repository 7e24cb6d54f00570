import type { CoreError, Outcome } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { FRAME_BYTES_MAX } from '../../wire/index.ts';

/** Maximum size of a response or watch message: a frame, minus room for what the frame already holds. */
export const RESPONSE_BYTES_MAX: number = FRAME_BYTES_MAX - 1024 * 1024;

export function responseTooLarge(bytes: number, outcome: Outcome): CoreError {
  const what = outcome === 'applied' ? 'the request was applied, but its response has' : 'the response would have';
  const detail = `${what} ${bytes} bytes, and at most ${RESPONSE_BYTES_MAX} can be sent: request fewer keys at a time`;
  return coreError('request-too-large', { detail, outcome });
}

/** Refuses a response that does not fit into a frame, before its request has had any effect. */
export function checkResponseSize(bytes: number): CoreError | undefined {
  return bytes > RESPONSE_BYTES_MAX ? responseTooLarge(bytes, 'not-applied') : undefined;
}
