import { type ByteReader, BytesError } from '@quorate/patterns/base';
import type { CoreError } from '../errors.ts';
import { coreError } from '../messages.ts';

/** Runs `decode`, and turns a `BytesError` into an `invalid-request` error that names `what` was being decoded. */
export function decoding<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw malformed(what, error);
  }
}

/** Turns a `BytesError` into a `CoreError`. Returns other errors unchanged. */
export function malformed(what: string, error: unknown): unknown {
  if (!(error instanceof BytesError)) return error;
  return invalidBytes(what, error);
}

function invalidBytes(what: string, error: BytesError): CoreError {
  return coreError('invalid-request', { detail: `malformed ${what}, ${error.message}`, cause: error });
}

export function unknownKind(reader: ByteReader, kind: number, what: string): never {
  throw new BytesError(`${kind} is not a kind of ${what}`, reader.offset);
}
