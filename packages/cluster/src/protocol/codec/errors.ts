/** Encodes and decodes errors, which are responses of kind `error`. */
import { type ByteReader, type ByteWriter, withoutStack } from '@quorate/patterns/base';
import { CoreError } from '../errors.ts';
import { errorCodes, Kind, outcomes } from './kinds.ts';
import { readName, writeName } from './named.ts';

/** The longest error message accepted. */
const MESSAGE_BYTES_MAX = 64 * 1024;

export function writeError(writer: ByteWriter, error: CoreError): void {
  writer.u8(Kind.error);
  writeName(writer, errorCodes, error.code);
  writeName(writer, outcomes, error.outcome);
  writer.boolean(error.retryable);
  writer.text(error.message);
}

/** Reads an error, after its kind byte. Throws `BytesError`. */
export function readError(reader: ByteReader): CoreError {
  const code = readName(reader, errorCodes);
  const outcome = readName(reader, outcomes);
  const retryable = reader.boolean();
  const message = reader.text(MESSAGE_BYTES_MAX);
  return withoutStack(() => new CoreError(code, message, { retryable, outcome }));
}
