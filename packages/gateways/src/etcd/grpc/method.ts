/** The interface between services and the gRPC server: a table of methods keyed by `/package.Service/Method`. */
import type { MessageType } from '../protobuf/message.ts';

/** The client's identity as established by its connection. */
export interface ConnectionCaller {
  readonly address: string;
  /** The common name of the client's TLS certificate. */
  readonly certificate: string | undefined;
}

export interface CallContext {
  /** `json` for calls through the JSON gateway; absent for gRPC. */
  readonly protocol?: 'json';
  readonly caller?: ConnectionCaller | undefined;
  /** The time left until the client's deadline when the call arrived, or undefined if there is no deadline. */
  readonly timeoutMs: number | undefined;
  /** Returns the request metadata with this lower-case name. */
  metadata(name: string): string | undefined;
  /**
   * Registers a callback for when the client cancels or disconnects. It may also run after the response has been sent.
   * Used by methods that block for a long time.
   */
  onCancel(act: () => void): void;
}

export interface UnaryMethod<Request, Response> {
  readonly kind: 'unary';
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
  /** Checks the size of the request before it is decoded, and throws to reject it. */
  readonly admitSize?: (sizeBytes: number) => void;
  /** The method may block indefinitely, so no inactivity timeout applies. */
  readonly waits?: true;
  /** Handles a request. Errors, whether thrown or rejected, go through the server's `translateError`. */
  handle(request: Request, context: CallContext): Promise<Response>;
}

/** The server side of a streaming call. Its methods do nothing after `end`, `fail` or the listener's `closed`. */
export interface ServerStream<Response> {
  readonly context: CallContext;
  /** Sends a message. It is encoded before this returns, so the caller may modify and reuse it. */
  send(message: Response): void;
  /** Like `send` for a large message, which it encodes in slices. Send nothing else until the generator has ended. */
  sendInSlices?(message: Response): Generator<undefined, void>;
  /** True while the client is not keeping up. Stop sending until the listener's `drained` is called. */
  readonly congested: boolean;
  /**
   * `hold` stops replenishing the client's flow-control window, and `release` resumes. Data in flight still arrives.
   */
  hold(): void;
  release(): void;
  end(): void;
  fail(error: unknown): void;
  /**
   * Reports to the audit log that one request was denied while the stream stays open. Use `send` to tell the client.
   */
  refused?(request: unknown, error: unknown): void;
}

export interface StreamListener<Request> {
  message(request: Request): void;
  /** The client has finished sending. */
  ended(): void;
  /** The call has ended for any reason. This is always the last callback. */
  closed(): void;
  drained(): void;
}

export interface StreamMethod<Request, Response> {
  readonly kind: 'stream';
  /** The client sends a single request and then only receives. */
  readonly singleRequest?: true;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
  open(stream: ServerStream<Response>): StreamListener<Request>;
}

// biome-ignore lint/suspicious/noExplicitAny: the table holds methods with different message types.
export type Method = UnaryMethod<any, any> | StreamMethod<any, any>;
export type Methods = ReadonlyMap<string, Method>;
