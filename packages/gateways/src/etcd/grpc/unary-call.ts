import type { Http2Connection } from '../h2/connection.ts';
import type { HeaderList } from '../h2/header-list.ts';
import type { Http2Stream, StreamListener } from '../h2/stream.ts';
import { isLarge } from '../protobuf/slices.ts';
import { after, runInSlices } from '../timers.ts';
import { Context, faultError, frame, frameInSlices, OK_TRAILERS, RESPONSE_HEADERS, sendError } from './call.ts';
import { type BufferBudget, isWhole, MessageAssembler, PREFIX_BYTES } from './frames.ts';
import type { UnaryMethod } from './method.ts';
import type { GrpcServerOptions } from './server-options.ts';
import { deadlineExceeded, GrpcCode, GrpcError } from './status.ts';

/** The server side of a unary call: one request and one response. */
export class UnaryCall<Request, Response> implements StreamListener {
  readonly #connection: Http2Connection;
  readonly #stream: Http2Stream;
  readonly #context: Context;
  readonly #method: UnaryMethod<Request, Response>;
  readonly #options: GrpcServerOptions;
  readonly #budget: BufferBudget;
  /** Created only if the request does not arrive in a single DATA frame. */
  #assembler: MessageAssembler | undefined;
  #message: Uint8Array | undefined;
  #workBytes = 0;
  /** The time at which the handler was called, or 0 before that. */
  #calledAt = 0;
  #state: 'receiving' | 'working' | 'abandoned' | 'done' = 'receiving';
  /** Enforces the deadline while the request is being received. After that, the handler is responsible for it. */
  #deadline: NodeJS.Timeout | undefined;

  constructor(
    connection: Http2Connection,
    stream: Http2Stream,
    headers: HeaderList,
    method: UnaryMethod<Request, Response>,
    options: GrpcServerOptions,
    budget: BufferBudget,
  ) {
    this.#connection = connection;
    this.#stream = stream;
    this.#context = new Context(headers, options.caller);
    this.#method = method;
    this.#options = options;
    this.#budget = budget;
    const { timeoutMs } = this.#context;
    if (timeoutMs === undefined) return;
    this.#deadline = after(timeoutMs, () => {
      this.#fail(deadlineExceeded());
    });
  }

  data(buffer: Buffer, start: number, end: number, ended: boolean): void {
    if (this.#state !== 'receiving') return;
    const from = start + PREFIX_BYTES;
    const isAll = ended && this.#assembler === undefined && isWhole(buffer, start, end);
    if (isAll && end - from <= this.#options.messageMaxBytes) return this.#work(buffer.subarray(from, end));
    this.#assemble(buffer.subarray(start, end));
    if (ended) this.#ended();
  }

  #assemble(chunk: Buffer): void {
    this.#assembler ??= new MessageAssembler(this.#options.messageMaxBytes, this.#budget);
    const fault = this.#assembler.push(chunk, (message) => {
      if (this.#message === undefined) this.#message = message;
      else this.#fail(new GrpcError(GrpcCode.internal, 'more than one message in a unary call'));
    });
    if (fault !== undefined) this.#fail(faultError(fault, this.#options.messageMaxBytes));
  }

  /** Called when the client has finished sending. */
  #ended(): void {
    if (this.#state !== 'receiving') return;
    const message = this.#message;
    // Release the raw bytes while the handler runs, because they can be large.
    this.#message = undefined;
    if (message !== undefined && this.#assembler?.partial !== true) return this.#work(message);
    this.#fail(new GrpcError(GrpcCode.internal, 'the request ended before its message was complete'));
  }

  /** Decodes the request and calls the handler. */
  #work(bytes: Uint8Array): void {
    clearTimeout(this.#deadline);
    // Fail a deadline under 1 ms here, because the handler could finish before a timer fires.
    if ((this.#context.timeoutMs ?? 1) < 1) return this.#fail(deadlineExceeded());
    this.#state = 'working';
    this.#calledAt = performance.now();
    this.#workBytes = bytes.length;
    this.#connection.countWork(1, this.#workBytes);
    let answer: Promise<Response>;
    try {
      this.#options.admit?.(this.#context);
      this.#options.admitMore?.(this.#connection.work.requests, this.#connection.work.bytes);
      this.#method.admitSize?.(this.#workBytes);
      answer = this.#method.handle(this.#method.request.decode(bytes), this.#context);
    } catch (error) {
      this.#failed(error);
      return;
    }
    answer.then(this.#succeeded, this.#failed);
  }

  readonly #succeeded = (response: Response): void => {
    const isWanted = (): boolean => this.#state === 'working';
    if (isWanted() && isLarge(this.#method.response, response)) {
      const encoded = runInSlices(frameInSlices(this.#method.response, response), isWanted);
      encoded.then((parts) => this.#sendAll(parts ?? []), this.#failed);
      return;
    }
    if (!this.#finish()) return;
    const stream = this.#stream;
    let message: Buffer;
    try {
      message = frame(this.#method.response, response);
    } catch (error) {
      this.#sendError(this.#options.translateError(error, this.#context));
      return;
    }
    stream.headers(RESPONSE_HEADERS);
    stream.data(message);
    this.#succeed();
  };

  #sendAll(parts: readonly Buffer[]): void {
    if (!this.#finish()) return;
    this.#stream.headers(RESPONSE_HEADERS);
    for (const part of parts) this.#stream.data(part);
    this.#succeed();
  }

  #succeed(): void {
    this.#stream.end(OK_TRAILERS);
    this.#count(GrpcCode.ok);
  }

  #sendError(error: GrpcError): void {
    sendError(this.#stream, error, false);
    this.#count(error.code);
  }

  #count(code: number): void {
    const tookMs = this.#calledAt === 0 ? 0 : performance.now() - this.#calledAt;
    this.#options.counts?.ended(this.#method, code, tookMs);
  }

  readonly #failed = (error: unknown): void => {
    if (this.#finish()) this.#sendError(this.#options.translateError(error, this.#context));
  };

  /** Records that the handler has finished. Returns false if the client has cancelled the call. */
  #finish(): boolean {
    const abandoned = this.#state === 'abandoned';
    this.#state = 'done';
    this.#connection.countWork(-1, this.#workBytes);
    if (abandoned) this.#connection.countAbandoned(-1);
    return !abandoned;
  }

  #fail(error: GrpcError): void {
    this.#state = 'done';
    clearTimeout(this.#deadline);
    this.#assembler?.drop();
    this.#sendError(error);
  }

  headers(_trailers: HeaderList, ended: boolean): void {
    if (ended) this.#ended();
  }

  reset(): void {
    clearTimeout(this.#deadline);
    this.#assembler?.drop();
    if (this.#state === 'done') return;
    this.#count(GrpcCode.cancelled);
    if (this.#state !== 'working') return;
    this.#state = 'abandoned';
    this.#connection.countAbandoned(1);
    this.#context.gone();
  }

  drained(): void {}
}
