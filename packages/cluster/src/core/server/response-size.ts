/** Refuses responses that do not fit into a frame, if possible before the request has any effect. */
import { ByteReader } from '@quorate/patterns/base';
import { readBody, readHeader } from '../../commands/encoding.ts';
import { SESSION_FLAG } from '../../protocol/codec/kinds.ts';
import { CoreError, type Outcome } from '../../protocol/errors.ts';
import { coreError } from '../../protocol/messages.ts';
import { FRAME_BYTES_MAX } from '../../wire/index.ts';
import { encodedBytes } from '../machine/stored-version.ts';
import type { CoreBackend } from '../service/core-backend.ts';

/** Maximum size of a response or watch message: a frame, minus room for what the frame already holds. */
export const RESPONSE_BYTES_MAX: number = FRAME_BYTES_MAX - 1024 * 1024;

export function responseTooLarge(bytes: number, outcome: Outcome): CoreError {
  const what = outcome === 'applied' ? 'the request was applied, but its response has' : 'the response would have';
  const detail = `${what} ${bytes} bytes, and at most ${RESPONSE_BYTES_MAX} can be sent: request fewer keys at a time`;
  return coreError('request-too-large', { detail, outcome });
}

/**
 * Refuses a delete whose previous values could not be returned, because the caller would lose them. This uses the
 * node's current state, so concurrent writes can still make the response too large.
 */
export function deletesTooMuch(backend: Pick<CoreBackend, 'readNow'>, encoded: Uint8Array): CoreError | undefined {
  const reader = new ByteReader(encoded);
  const first = reader.u8();
  readHeader(reader, first);
  const command = readBody(reader, first & ~SESSION_FLAG);
  if (command.kind !== 'delete-range' || command.prevKv !== true || command.rangeEnd === undefined) return undefined;
  const present = backend.readNow({ kind: 'range', key: command.key, rangeEnd: command.rangeEnd });
  if (present instanceof CoreError) return undefined;
  const bytes = encodedBytes(present.kvs);
  return bytes > RESPONSE_BYTES_MAX ? responseTooLarge(bytes, 'not-applied') : undefined;
}
