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

const { internal, unavailable, unknown } = GrpcCode;
const OF_RESET: readonly number[] = [
  ...[internal, internal, internal, internal, internal, unknown, internal, unavailable],
  ...[GrpcCode.cancelled, internal, internal, GrpcCode.resourceExhausted, GrpcCode.permissionDenied],
];
/** Maps the HTTP/2 error code of a stream reset to a gRPC status code (gRPC over HTTP/2, "Errors"). */
export const codeOfReset = (errorCode: number): number => OF_RESET[errorCode] ?? unknown;

const OF_HTTP: Readonly<Record<string, number>> = {
  400: internal,
  401: GrpcCode.unauthenticated,
  403: GrpcCode.permissionDenied,
  404: GrpcCode.unimplemented,
  429: unavailable,
  502: unavailable,
  503: unavailable,
  504: unavailable,
};
/** Maps the HTTP status of a response that has no gRPC status ("HTTP to gRPC Status Code Mapping"). */
export const codeOfHttpStatus = (status: string): number => OF_HTTP[status] ?? unknown;

/** Parses a `grpc-status` header. An unrecognised value yields `GrpcCode.unknown`. */
export function parseStatus(text: string): number {
  return /^(?:\d|1[0-6])$/.test(text) ? Number(text) : unknown;
}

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

/** Reverses `encodeMessage`. Invalid escapes are left unchanged, as the specification requires. */
export function decodeMessage(encoded: string): string {
  if (!encoded.includes('%')) return encoded;
  const bytes: number[] = [];
  for (let i = 0; i < encoded.length; i++) {
    const escape = encoded.slice(i + 1, i + 3);
    if (encoded[i] === '%' && /^[0-9a-fA-F]{2}$/.test(escape)) {
      bytes.push(Number.parseInt(escape, 16));
      i += 2;
    } else {
      bytes.push(...Buffer.from(encoded[i]!, 'utf8'));
    }
  }
  return Buffer.from(bytes).toString('utf8');
}
