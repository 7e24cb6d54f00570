/** gRPC's server side (PROTOCOL-HTTP2 of the gRPC project) on `Http2Connection`. */
import type { Duplex } from 'node:stream';
import { Http2Connection } from '../h2/connection.ts';
import { type HeaderList, header } from '../h2/header-list.ts';
import type { HeaderSet } from '../h2/hpack-encoder.ts';
import type { Http2Stream, StreamListener } from '../h2/stream.ts';
import type { BufferBudget } from './frames.ts';
import type { Method, Methods } from './method.ts';
import type { GrpcServerOptions } from './server-options.ts';
import { encodeMessage, GrpcCode, GrpcError } from './status.ts';
import { ServerStreamCall } from './stream-call.ts';
import { parseTimeout } from './timeout.ts';
import { UnaryCall } from './unary-call.ts';

/** Serves gRPC on a socket. `closed` receives the error that ended the connection, or undefined after a clean close. */
export function serveGrpc(
  socket: Duplex,
  options: GrpcServerOptions,
  closed: (reason: Error | undefined) => void,
): Http2Connection {
  const budget: BufferBudget = { heldBytes: 0, maxBytes: HELD_MAX_BYTES };
  // The HPACK decoder returns the same array for a repeated header block, so the method lookup can be cached.
  let known: HeaderList | undefined;
  let method: Method | undefined;
  const connection: Http2Connection = new Http2Connection(socket, {
    concurrentStreamsMax: options.concurrentStreamsMax,
    accept: (stream, headers) => {
      if (headers !== known) {
        method = methodFor(stream, headers, options);
        known = method && headers;
      }
      if (method === undefined) return IGNORE;
      return method.kind === 'unary'
        ? new UnaryCall(connection, stream, headers, method, options, budget)
        : ServerStreamCall.open(stream, headers, method, options, budget);
    },
    closed,
  });
  return connection;
}

/** The maximum bytes that one connection may buffer for partly received requests. */
const HELD_MAX_BYTES = 64 * 1024 * 1024;

/** Matches gRPC content types, but not `application/grpc-web`, which uses different framing. */
const CONTENT_TYPE = /^application\/grpc(?:$|[+;])/;
const IGNORE: StreamListener = { headers() {}, data() {}, reset() {}, drained() {} };
const NOT_GRPC: HeaderSet = { fields: [':status', '415', 'content-type', 'application/grpc'] };
const NOT_POST: HeaderSet = { fields: [':status', '405', 'allow', 'POST', 'content-type', 'application/grpc'] };
const TRAILERS_ONLY: HeaderSet = { fields: [':status', '200', 'content-type', 'application/grpc'] };

/** Returns the method that a request calls. If the request is invalid, sends the error and returns undefined. */
function methodFor(stream: Http2Stream, headers: HeaderList, options: GrpcServerOptions): Method | undefined {
  const contentType = header(headers, 'content-type') ?? '';
  const isPost = header(headers, ':method') === 'POST';
  if (!isPost || !CONTENT_TYPE.test(contentType)) {
    const text = `expected POST with content-type application/grpc, got "${contentType}"`;
    stream.end(isPost ? NOT_GRPC : NOT_POST, [
      'grpc-status',
      String(GrpcCode.unknown),
      'grpc-message',
      encodeMessage(text),
    ]);
    return undefined;
  }
  if (options.refusal !== undefined) return refuse(stream, options.refusal);
  const path = header(headers, ':path') ?? '';
  const method = options.methods.get(path);
  if (method === undefined)
    return refuse(stream, new GrpcError(GrpcCode.unimplemented, unknownMethod(path, options.methods)));
  const encoding = header(headers, 'grpc-encoding') ?? 'identity';
  if (encoding !== 'identity') {
    const text = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
    return refuse(stream, new GrpcError(GrpcCode.unimplemented, text), ['grpc-accept-encoding', 'identity']);
  }
  const timeout = header(headers, 'grpc-timeout');
  if (timeout !== undefined && parseTimeout(timeout) === undefined)
    return refuse(stream, new GrpcError(GrpcCode.internal, `malformed grpc-timeout: "${timeout}"`));
  return method;
}

function refuse(stream: Http2Stream, error: GrpcError, more: HeaderList = []): undefined {
  stream.end(TRAILERS_ONLY, [...more, 'grpc-status', String(error.code), 'grpc-message', encodeMessage(error.message)]);
}

/** Returns grpc-go's error text for an unknown method, because clients display it verbatim. */
function unknownMethod(path: string, methods: Methods): string {
  const match = /^\/(.*)\/([^/]*)$/.exec(path);
  if (match === null) return `malformed method name: "${path}"`;
  const [, service, name] = match;
  const known = [...methods.keys()].some((other) => other.startsWith(`/${service}/`));
  return known ? `unknown method ${name} for service ${service}` : `unknown service ${service}`;
}
