/** Encodes and decodes responses. Each starts with its kind; an error is a response of kind `error`. */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import { readError, writeError } from '../protocol/codec/errors.ts';
import { readKeyResponse, writeHead, writeKeyResponse } from '../protocol/codec/key-responses.ts';
import { Kind } from '../protocol/codec/kinds.ts';
import { decoding } from '../protocol/codec/malformed.ts';
import { CoreError } from '../protocol/errors.ts';
import { type Response, responseOfCode, responseOfKind } from './table.ts';

export type { LeaseEpochResponse } from './lease-epoch.ts';
export type { SessionResponse } from './sessions.ts';
export type { Response } from './table.ts';

export function writeResponse(writer: ByteWriter, response: Response | CoreError): void {
  if (response instanceof CoreError) {
    writeError(writer, response);
    return;
  }
  switch (response.kind) {
    case 'put':
    case 'range':
    case 'delete-range':
    case 'txn':
      writeKeyResponse(writer, response);
      break;
    default: {
      const definition = responseOfKind(response.kind);
      writeHead(writer, definition.code, response.revision);
      definition.write(writer, response);
    }
  }
}

export function readResponse(reader: ByteReader): Response | CoreError {
  const code = reader.u8();
  if (code === Kind.error) return readError(reader);
  const definition = responseOfCode(code);
  return definition === undefined ? readKeyResponse(reader, code, 1) : definition.read(reader, reader.uint());
}

export function encodeResponse(response: Response | CoreError): Uint8Array {
  const writer = new ByteWriter(32);
  writeResponse(writer, response);
  return writer.take();
}

/** Decodes a response, or throws `invalid-request` if the bytes are malformed. Keys and values are views of `bytes`. */
export function decodeResponse(bytes: Uint8Array): Response | CoreError {
  return decoding('answer', () => {
    const reader = new ByteReader(bytes);
    const response = readResponse(reader);
    reader.expectEnd();
    return response;
  });
}
