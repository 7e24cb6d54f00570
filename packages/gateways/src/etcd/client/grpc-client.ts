/**
 * A gRPC client that multiplexes concurrent calls over one `Http2Connection`. Without TLS, it uses HTTP/2 with prior
 * knowledge.
 */
import { connect, type Socket } from 'node:net';
import { type Credentials, dialSecurely } from '@quorate/env/node';
import { frame } from '../grpc/call.ts';
import { type FrameFault, isWhole, MessageAssembler, PREFIX_BYTES } from '../grpc/frames.ts';
import {
  codeOfHttpStatus,
  codeOfReset,
  deadlineExceeded,
  decodeMessage,
  GrpcCode,
  GrpcError,
  parseStatus,
} from '../grpc/status.ts';
import { formatTimeout } from '../grpc/timeout.ts';
import { Http2Connection } from '../h2/connection.ts';
import { Part, partOf } from '../h2/fields.ts';
import { type HeaderList, header } from '../h2/header-list.ts';
import type { HeaderSet } from '../h2/hpack-encoder.ts';
import { ErrorCode } from '../h2/protocol.ts';
import type { Http2Stream, StreamListener } from '../h2/stream.ts';
import type { MessageType } from '../protobuf/message.ts';
import { after } from '../timers.ts';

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
  readonly metadata?: HeaderList;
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
const QUEUE_MAX = 100_000;

/** A gRPC connection to an etcd or Quorate node. Create one with {@link GrpcClient.connect}. */
export class GrpcClient {
  readonly #connection: Http2Connection;
  readonly #scheme: 'http' | 'https';
  readonly #authority: string;
  readonly #headerSets = new Map<string, HeaderSet>();
  /** Calls waiting for the server's concurrent stream limit to allow another stream. */
  readonly #queue: ClientCall<unknown>[] = [];
  #queueHead = 0;

  /**
   * Connects to a server, over TLS if `credentials` is given. Rejects if the connection fails or the server's
   * certificate is not trusted.
   */
  static connect(
    address: { readonly host: string; readonly port: number },
    credentials?: Credentials,
  ): Promise<GrpcClient> {
    return new Promise((resolve, reject) => {
      const to = { ...address, noDelay: true };
      const socket: Socket =
        credentials === undefined ? connect(to) : dialSecurely(credentials, { ...to, ALPNProtocols: ['h2'] });
      socket.once('error', reject);
      socket.once(credentials === undefined ? 'connect' : 'secureConnect', () => {
        if (socket.destroyed) return;
        socket.off('error', reject);
        const host = address.host.includes(':') ? `[${address.host}]` : address.host;
        resolve(new GrpcClient(socket, credentials === undefined ? 'http' : 'https', `${host}:${address.port}`));
      });
    });
  }

  private constructor(socket: Socket, scheme: 'http' | 'https', authority: string) {
    this.#scheme = scheme;
    this.#authority = authority;
    this.#connection = new Http2Connection(socket, {
      role: 'client',
      available: () => this.#startQueued(),
      closed: () => this.#failQueued(),
    });
  }

  get closed(): boolean {
    return this.#connection.closed;
  }

  /** Makes a unary call. Rejects with `GrpcError`. */
  unary<Q, A>(method: MethodRef<Q, A>, request: Q, options?: ClientCallOptions): Promise<A> {
    return new Promise((resolve, reject) => {
      const answer = new UnaryListener<A>(resolve, reject);
      const call = new ClientCall<A>(this.#headersOf(method.path), method.response, options, answer);
      const message = frame(method.request, request);
      this.#start(call as ClientCall<unknown>);
      call.sendLast(message);
    });
  }

  /** Starts a streaming call. Responses and the final status go to `listener`. */
  stream<Q, A>(
    method: MethodRef<Q, A>,
    listener: ClientStreamListener<A>,
    options?: ClientCallOptions,
  ): ClientStream<Q> {
    const call = new ClientCall<A>(this.#headersOf(method.path), method.response, options, listener);
    this.#start(call as ClientCall<unknown>);
    return {
      send: (request) => call.send(frame(method.request, request)),
      end: () => call.sendLast(undefined),
      cancel: () => call.cancel(),
    };
  }

  /** Closes the connection. Calls in flight fail with `unavailable`. */
  close(): void {
    this.#connection.destroy();
  }

  #headersOf(path: string): HeaderSet {
    let set = this.#headerSets.get(path);
    if (set === undefined) {
      set = {
        fields: [
          ...[':method', 'POST', ':scheme', this.#scheme, ':path', path, ':authority', this.#authority],
          ...['content-type', 'application/grpc', 'te', 'trailers'],
        ],
      };
      this.#headerSets.set(path, set);
    }
    return set;
  }

  #start(call: ClientCall<unknown>): void {
    if (this.#connection.closed) call.lost();
    else if (this.#connection.canOpen && this.#queueHead === this.#queue.length) call.start(this.#connection);
    else if (this.#queue.length - this.#queueHead >= QUEUE_MAX) call.lost();
    else this.#queue.push(call);
  }

  #startQueued(): void {
    if (this.#queue.length === 0) return;
    while (this.#queueHead < this.#queue.length && this.#connection.canOpen) {
      this.#queue[this.#queueHead++]!.start(this.#connection);
    }
    if (this.#queueHead === this.#queue.length) {
      this.#queue.length = 0;
      this.#queueHead = 0;
    }
  }

  #failQueued(): void {
    const waiting = this.#queue.splice(this.#queueHead);
    this.#queue.length = 0;
    this.#queueHead = 0;
    for (const call of waiting) call.lost();
  }
}

/** Settles the promise of a unary call. */
class UnaryListener<Response> implements ClientStreamListener<Response> {
  readonly #resolve: (response: Response) => void;
  readonly #reject: (error: GrpcError) => void;
  #response: Response | undefined;

  constructor(resolve: (response: Response) => void, reject: (error: GrpcError) => void) {
    this.#resolve = resolve;
    this.#reject = reject;
  }

  message(response: Response): void {
    this.#response = response;
  }

  ended(error: GrpcError | undefined): void {
    if (error !== undefined) this.#reject(error);
    else if (this.#response !== undefined) this.#resolve(this.#response);
    else this.#reject(new GrpcError(GrpcCode.internal, 'the server ended the call without a response message'));
  }
}

class ClientCall<Response> implements StreamListener {
  readonly #set: HeaderSet;
  readonly #type: MessageType<Response>;
  readonly #metadata: HeaderList | undefined;
  readonly #timeoutMs: number;
  readonly #listener: ClientStreamListener<Response>;
  /** Created only when a DATA frame does not contain exactly one message. */
  #assembler: MessageAssembler | undefined;
  #connection: Http2Connection | undefined;
  #stream: Http2Stream | undefined;
  /** Messages sent before the stream could be opened. */
  #early: Buffer[] = [];
  #lastSent = false;
  #over = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    set: HeaderSet,
    type: MessageType<Response>,
    options: ClientCallOptions | undefined,
    listener: ClientStreamListener<Response>,
  ) {
    this.#metadata = options?.metadata && metadataOf(options.metadata);
    const timeoutMs = options?.timeoutMs ?? Number.POSITIVE_INFINITY;
    this.#timeoutMs = timeoutMs;
    if (Number.isNaN(timeoutMs)) throw new TypeError('timeoutMs: expected a number of milliseconds, got NaN');
    // Start the timer now, so that time spent waiting for a stream counts towards the deadline.
    if (timeoutMs < Number.POSITIVE_INFINITY) this.#timer = after(timeoutMs, () => this.#giveUp());
    this.#set = set;
    this.#type = type;
    this.#listener = listener;
  }

  start(connection: Http2Connection): void {
    if (this.#over) return;
    const metadata = this.#metadata;
    const timeoutMs = this.#timeoutMs;
    this.#connection = connection;
    const stream = connection.open(this);
    this.#stream = stream;
    if (timeoutMs === Number.POSITIVE_INFINITY) {
      stream.headers(this.#set, metadata);
    } else {
      stream.headers(this.#set, ['grpc-timeout', formatTimeout(timeoutMs), ...(metadata ?? [])]);
    }
    const early = this.#early;
    this.#early = [];
    if (this.#lastSent) stream.dataAndEnd(early.length === 1 ? early[0]! : Buffer.concat(early));
    else for (const message of early) stream.data(message);
  }

  send(message: Buffer): void {
    if (this.#stream === undefined) this.#early.push(message);
    else this.#stream.data(message);
  }

  sendLast(message: Buffer | undefined): void {
    this.#lastSent = true;
    if (this.#stream !== undefined) this.#stream.dataAndEnd(message ?? Buffer.alloc(0));
    else if (message !== undefined) this.#early.push(message);
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#timer);
    this.#stream?.reset(ErrorCode.cancel);
  }

  #giveUp(): void {
    this.#stream?.reset(ErrorCode.cancel);
    this.#end(deadlineExceeded());
  }

  lost(): void {
    this.#end(new GrpcError(GrpcCode.unavailable, 'the connection to the server is closed'));
  }

  headers(headers: HeaderList, ended: boolean): void {
    if (ended) this.#trailers(headers);
    else this.#expectGrpc(headers);
  }

  /** Fails the call on an HTTP error status, which a proxy may have sent in place of the server. */
  #expectGrpc(headers: HeaderList): void {
    const status = header(headers, ':status')!;
    if (status === '200' || status.startsWith('1')) return;
    this.#fail(new GrpcError(codeOfHttpStatus(status), `the response is not gRPC: HTTP status ${status}`));
  }

  #fail(error: GrpcError): void {
    if (this.#over) return;
    this.#stream?.reset(ErrorCode.cancel);
    this.#end(error);
  }

  data(buffer: Buffer, start: number, end: number, ended: boolean): void {
    if (this.#over) return;
    const fault = this.#take(buffer, start, end);
    if (fault !== undefined) this.#fail(new GrpcError(GrpcCode.internal, `invalid response message: ${fault.kind}`));
    else if (ended) this.#end(new GrpcError(GrpcCode.internal, 'the response ended without trailers'));
  }

  #take(buffer: Buffer, start: number, end: number): FrameFault | undefined {
    if (this.#assembler === undefined && isWhole(buffer, start, end)) {
      this.#deliver(buffer, start + PREFIX_BYTES, end);
      return undefined;
    }
    this.#assembler ??= new MessageAssembler(MESSAGE_MAX_BYTES);
    const chunk = buffer.subarray(start, end);
    return this.#assembler.push(chunk, (message) => this.#deliver(message, 0, message.length));
  }

  #deliver(bytes: Uint8Array, start: number, end: number): void {
    if (this.#over) return;
    let response: Response;
    try {
      response = this.#type.decode(bytes, start, end);
    } catch (error) {
      // Fail only this call: the connection is still usable.
      this.#fail(new GrpcError(GrpcCode.internal, `cannot decode the response: ${(error as Error).message}`));
      return;
    }
    this.#listener.message(response);
  }

  #trailers(trailers: HeaderList): void {
    const status = header(trailers, 'grpc-status');
    if (status === '0') return this.#end(undefined);
    const code = status === undefined ? codeOfHttpStatus(header(trailers, ':status') ?? '') : parseStatus(status);
    this.#end(
      new GrpcError(code, decodeMessage(header(trailers, 'grpc-message') ?? 'the response has no status message')),
    );
  }

  #end(error: GrpcError | undefined): void {
    if (this.#over) return;
    this.#over = true;
    clearTimeout(this.#timer);
    this.#listener.ended(error);
  }

  reset(code: number): void {
    if (this.#connection?.closed) return this.lost();
    const text = code === ErrorCode.refusedStream ? 'the server refused the stream' : 'the stream was reset';
    this.#end(new GrpcError(codeOfReset(code), `${text} (HTTP/2 error ${code})`));
  }

  drained(): void {}
}

/** The characters allowed in a header value. */
const LATIN = /^[\t -~\x80-\xff]*$/;

/**
 * Validates metadata and converts its names to lower case, as HTTP/2 requires.
 *
 * @throws TypeError if a name or value is not a valid header.
 */
function metadataOf(given: HeaderList): HeaderList {
  const metadata = given.map((text, i) => (i % 2 === 0 ? text.toLowerCase() : text));
  for (let i = 0; i < metadata.length; i += 2) {
    const [name = '', value] = metadata.slice(i, i + 2);
    const isField = value !== undefined && !name.startsWith(':') && partOf(name, value) !== Part.malformed;
    if (isField && LATIN.test(value)) continue;
    throw new TypeError(
      `metadata: expected alternating header names and single-line values, got ${JSON.stringify([name, value])}`,
    );
  }
  return metadata;
}
