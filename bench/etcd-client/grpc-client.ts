import { once } from 'node:events';
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { connect, type Socket } from 'node:net';
import type { Address } from '@quorate/env';
import { type Credentials, dialSecurely } from '@quorate/env/node';
import {
  deadlineExceeded,
  frame,
  GrpcCode,
  GrpcError,
  MessageAssembler,
  type MessageType,
} from '@quorate/gateways/etcd/grpc';

/** Identifies a gRPC method and its message types. */
export interface MethodRef<Request, Response> {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
}

/** Options for one gRPC call. */
export interface ClientCallOptions {
  /** The call's deadline in milliseconds. It is sent as `grpc-timeout` and also enforced locally. Default: none. */
  readonly timeoutMs?: number;
  /** Additional request metadata, as alternating lower-case names and values. */
  readonly metadata?: readonly string[];
}

/** Receives the responses of a streaming call. */
export interface ClientStreamListener<Response> {
  message(response: Response): void;
  /** Called once, when the call ends. `error` is undefined if the status is OK. */
  ended(error: GrpcError | undefined): void;
}

/** The sending side of a streaming call. */
export interface ClientStream<Request> {
  send(request: Request): void;
  /** Closes the sending side of the stream. */
  end(): void;
  /** Cancels the call. The listener's `ended` is not called. */
  cancel(): void;
}

/** The maximum response size. It is generous because requests set their own limits on what they return. */
const MESSAGE_MAX_BYTES = 512 * 1024 * 1024;
const STREAM_WINDOW_BYTES = 1024 * 1024;
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;
const SESSION_MEMORY_MEGABYTES = 4000;

const ignore = (): void => {};
const connectionClosed = (): GrpcError => new GrpcError(GrpcCode.unavailable, 'the connection to the server is closed');

/** Opens a socket for HTTP/2, over TLS if `credentials` is given. */
export async function dial(address: Address, credentials?: Credentials): Promise<Socket> {
  const to = { ...address, noDelay: true };
  const socket = credentials === undefined ? connect(to) : dialSecurely(credentials, { ...to, ALPNProtocols: ['h2'] });
  await once(socket, credentials === undefined ? 'connect' : 'secureConnect');
  return socket;
}

/** A gRPC connection to an etcd or Quorate node. Create one with {@link GrpcClient.connect}. */
export class GrpcClient {
  readonly #session: ClientHttp2Session;
  readonly #socket: Socket;

  /**
   * Connects to a server, over TLS if `credentials` is given. Rejects if the connection fails or the server's
   * certificate is not trusted.
   */
  static async connect(address: Address, credentials?: Credentials): Promise<GrpcClient> {
    const socket = await dial(address, credentials);
    const host = address.host.includes(':') ? `[${address.host}]` : address.host;
    const session = connectHttp2(`${credentials === undefined ? 'http' : 'https'}://${host}:${address.port}`, {
      createConnection: () => socket,
      settings: { initialWindowSize: STREAM_WINDOW_BYTES },
      maxSessionMemory: SESSION_MEMORY_MEGABYTES,
    });
    // Each call reports the loss of the connection.
    session.on('error', ignore);
    await once(session, 'connect');
    if (!session.destroyed) session.setLocalWindowSize(CONNECTION_WINDOW_BYTES);
    return new GrpcClient(session, socket);
  }

  private constructor(session: ClientHttp2Session, socket: Socket) {
    this.#session = session;
    this.#socket = socket;
  }

  get closed(): boolean {
    return this.#session.closed || this.#session.destroyed;
  }

  /** Makes a unary call. Rejects with `GrpcError`. */
  unary<Q, A>(method: MethodRef<Q, A>, request: Q, options?: ClientCallOptions): Promise<A> {
    return new Promise((resolve, reject) => {
      const bytes = frame(method.request, request);
      let response: A | undefined;
      const listener: ClientStreamListener<A> = {
        message(received) {
          response = received;
        },
        ended(error) {
          if (error === undefined && response !== undefined) resolve(response);
          else reject(error ?? new GrpcError(GrpcCode.internal, 'the call ended without a response message'));
        },
      };
      this.#call(method, listener, options)?.stream.end(bytes);
    });
  }

  /** Starts a streaming call. Responses and the final status go to `listener`. */
  stream<Q, A>(
    method: MethodRef<Q, A>,
    listener: ClientStreamListener<A>,
    options?: ClientCallOptions,
  ): ClientStream<Q> {
    const call = this.#call(method, listener, options);
    return {
      send: (request) => call?.stream.writable && call.stream.write(frame(method.request, request)),
      end: () => call?.stream.end(),
      cancel: () => call?.cancel(),
    };
  }

  /** Closes the connection. Calls in flight fail with `unavailable`. */
  close(): void {
    this.#session.destroy();
    this.#socket.destroy();
  }

  #call<Q, A>(
    method: MethodRef<Q, A>,
    listener: ClientStreamListener<A>,
    { timeoutMs, metadata = [] }: ClientCallOptions = {},
  ): { readonly stream: ClientHttp2Stream; cancel(): void } | undefined {
    if (this.closed) {
      listener.ended(connectionClosed());
      return undefined;
    }
    const headers: OutgoingHttpHeaders = {
      ':method': 'POST',
      ':path': method.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    if (timeoutMs !== undefined) headers['grpc-timeout'] = `${Math.ceil(timeoutMs)}m`;
    for (let i = 0; i < metadata.length; i += 2) headers[metadata[i]!] = metadata[i + 1];
    const stream = this.#session.request(headers);
    const assembler = new MessageAssembler(MESSAGE_MAX_BYTES);
    let status: IncomingHttpHeaders = {};
    let isOver = false;
    const cancel = (): void => {
      isOver = true;
      clearTimeout(timer);
      if (!stream.closed && !(stream.writableEnded && stream.readableEnded)) stream.close(constants.NGHTTP2_CANCEL);
    };
    const end = (error: GrpcError | undefined): void => {
      if (isOver) return;
      cancel();
      listener.ended(error);
    };
    const timer = timeoutMs === undefined ? undefined : setTimeout(() => end(deadlineExceeded()), timeoutMs);
    const keepStatus = (received: IncomingHttpHeaders): void => {
      status = received;
    };
    const deliver = (message: Uint8Array): void => {
      if (!isOver) listener.message(method.response.decode(message));
    };
    const ended = (): void => {
      if (!isOver) end(errorOf(status));
    };
    stream.on('response', keepStatus).on('trailers', keepStatus);
    stream.on('end', ended).on('close', ended).on('error', ignore);
    stream.on('data', (chunk: Buffer) => {
      const fault = assembler.push(chunk, deliver);
      if (fault !== undefined) end(new GrpcError(GrpcCode.internal, `invalid response message: ${fault.kind}`));
    });
    return { stream, cancel };
  }
}

/** Returns the error that a call's last headers report. They have no status if the stream was reset or lost. */
function errorOf(headers: IncomingHttpHeaders): GrpcError | undefined {
  const status = headers['grpc-status'];
  if (status === undefined) return connectionClosed();
  if (status === '0') return undefined;
  return new GrpcError(Number(status), decodeURIComponent(String(headers['grpc-message'] ?? '')));
}
