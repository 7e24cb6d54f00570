/** gRPC's status codes, by their names in the specification. */
export const GrpcCode = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** The failure of a gRPC call. `code` and `message` are sent as `grpc-status` and `grpc-message`. */
export class GrpcError extends Error {
  override readonly name = 'GrpcError';
  readonly code: number;
  constructor(code: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Creates a deadline error with grpc-go's text. */
export const deadlineExceeded = (): GrpcError => new GrpcError(GrpcCode.deadlineExceeded, 'context deadline exceeded');

const PLAIN = /^[ -$&-~]*$/;

/** Percent-encodes `%` and all bytes outside printable ASCII for `grpc-message` (gRPC over HTTP/2, "Responses"). */
export function encodeMessage(message: string): string {
  if (PLAIN.test(message)) return message;
  let out = '';
  for (const byte of Buffer.from(message, 'utf8')) {
    out += byte >= 0x20 && byte <= 0x7e && byte !== 0x25 ? String.fromCharCode(byte) : `%${hex(byte)}`;
  }
  return out;
}

const hex = (byte: number): string => byte.toString(16).toUpperCase().padStart(2, '0');
