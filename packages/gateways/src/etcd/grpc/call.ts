/** Code shared by unary and streaming calls. */
import { type HeaderList, header } from '../h2/header-list.ts';
import type { HeaderSet } from '../h2/hpack-encoder.ts';
import type { Http2Stream } from '../h2/stream.ts';
import type { MessageType } from '../protobuf/message.ts';
import { encodeInSlices } from '../protobuf/slices.ts';
import { written } from '../protobuf/writer.ts';
import { type FrameFault, PREFIX_BYTES } from './frames.ts';
import type { CallContext, ConnectionCaller } from './method.ts';
import { encodeMessage, GrpcCode, GrpcError } from './status.ts';
import { parseTimeout } from './timeout.ts';

export const RESPONSE_HEADERS: HeaderSet = { fields: [':status', '200', 'content-type', 'application/grpc'] };
export const OK_TRAILERS: HeaderSet = { fields: ['grpc-status', '0'] };
const NOTHING: HeaderSet = { fields: [] };

/** The largest message that etcd sends. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

const BLANK_PREFIX = new Uint8Array(PREFIX_BYTES);

/** Encodes a message with gRPC's five-byte prefix. */
export function frame<T>(type: MessageType<T>, message: T): Buffer {
  const parts = type.cachedParts?.(message);
  const bytes =
    parts === undefined
      ? written((writer) => type.write(writer.raw(BLANK_PREFIX), message))
      : Buffer.concat([BLANK_PREFIX, ...parts]);
  bytes.writeUInt32BE(bytes.length - PREFIX_BYTES, 1);
  return bytes;
}

/** Like `frame`, for a large message. Yields between slices, and returns the bytes in parts. */
export function* frameInSlices<T>(type: MessageType<T>, message: T): Generator<undefined, Buffer[]> {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  const parts: Buffer[] = [prefix];
  const size = yield* encodeInSlices(type, message, parts);
  if (size > MESSAGE_BYTES_MAX) {
    const text = `grpc: trying to send message larger than max (${size} vs. ${MESSAGE_BYTES_MAX})`;
    throw new GrpcError(GrpcCode.resourceExhausted, text);
  }
  prefix.writeUInt32BE(size, 1);
  return parts.filter(({ length }) => length > 0);
}

export class Context implements CallContext {
  readonly #headers: HeaderList;
  readonly timeoutMs: number | undefined;
  readonly caller: ConnectionCaller | undefined;
  #onCancel: (() => void) | undefined;

  constructor(headers: HeaderList, caller: ConnectionCaller | undefined) {
    this.#headers = headers;
    this.caller = caller;
    const timeout = header(headers, 'grpc-timeout');
    this.timeoutMs = timeout === undefined ? undefined : parseTimeout(timeout);
  }

  metadata(name: string): string | undefined {
    return header(this.#headers, name);
  }

  onCancel(act: () => void): void {
    this.#onCancel = act;
  }

  gone(): void {
    this.#onCancel?.();
  }
}

/** Ends a call with an error status, including the response headers if they have not been sent. */
export function sendError(stream: Http2Stream, error: GrpcError, headersSent: boolean): void {
  const fields = ['grpc-status', String(error.code), 'grpc-message', encodeMessage(error.message)];
  stream.end(headersSent ? NOTHING : RESPONSE_HEADERS, fields);
}

/**
 * Converts a framing fault to an error. The text is grpc-go's where it has one, because clients display it verbatim.
 */
export function faultError(fault: FrameFault, maxBytes: number): GrpcError {
  switch (fault.kind) {
    case 'compressed':
      return new GrpcError(GrpcCode.internal, 'grpc: compressed flag set with identity or empty encoding');
    case 'unknown-flag':
      return new GrpcError(GrpcCode.internal, `grpc: received unexpected payload format ${fault.flag}`);
    case 'too-large':
      return new GrpcError(
        GrpcCode.resourceExhausted,
        `grpc: received message larger than max (${fault.sizeBytes} vs. ${maxBytes})`,
      );
    case 'too-much-held':
      return new GrpcError(
        GrpcCode.resourceExhausted,
        'too many partly received requests on this connection: send fewer large requests concurrently',
      );
  }
}
