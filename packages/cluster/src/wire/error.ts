import { BytesError } from '@quorate/patterns/base';

export type WireErrorCode =
  /** The first bytes are not this protocol's. */
  | 'wrong-protocol'
  /** A frame is larger than is allowed at this stage of the connection. */
  | 'too-large'
  /** A frame's content does not follow the format. */
  | 'malformed'
  /** A well-formed frame is not allowed at this point. */
  | 'unexpected';

/** The only error that decoders throw for invalid network input. The connection must be closed. */
export class WireError extends Error {
  override readonly name = 'WireError';
  readonly code: WireErrorCode;
  constructor(code: WireErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Runs `decode`, and turns a `BytesError` into a `WireError` that names `what` was being decoded. */
export function decoding<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw malformed(what, error);
  }
}

/** Turns a `BytesError` into a `WireError`. Returns other errors unchanged. */
export function malformed(what: string, error: unknown): unknown {
  if (error instanceof BytesError) return new WireError('malformed', `${what}: ${error.message}`, { cause: error });
  return error;
}
