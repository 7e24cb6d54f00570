/** etcd's JSON gateway: the gRPC methods as POST requests with JSON bodies. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import { StringDecoder } from 'node:string_decoder';
import { connectionCallerOf } from '../connection-caller.ts';
import type { CallContext, ConnectionCaller, Method, ServerStream, StreamMethod, UnaryMethod } from '../grpc/method.ts';
import type { GrpcServerOptions } from '../grpc/server-options.ts';
import { deadlineExceeded, GrpcCode, GrpcError } from '../grpc/status.ts';
import { parseGatewayTimeout } from '../grpc/timeout.ts';
import { fromJson, type Json, toJson, toJsonInSlices } from '../protobuf/json.ts';
import { encode } from '../protobuf/message.ts';
import { ProtobufError } from '../protobuf/reader.ts';
import { isLarge } from '../protobuf/slices.ts';
import { after, runInSlices } from '../timers.ts';
import { JsonSplitter } from './json-splitter.ts';
import { httpStatusOf } from './routes.ts';

/** The maximum length of a JSON request. Base64 makes binary fields a third longer. */
const lengthMax = (messageMaxBytes: number): number => Math.ceil((messageMaxBytes * 4) / 3) + 1024;

class HttpContext implements CallContext {
  readonly protocol = 'json';
  readonly timeoutMs: number | undefined;
  readonly caller: ConnectionCaller;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;

  /** @throws GrpcError if the `Grpc-Timeout` header is invalid. */
  constructor(request: IncomingMessage, response: ServerResponse) {
    this.#request = request;
    this.#response = response;
    this.caller = connectionCallerOf(request.socket);
    const timeout = request.headers['grpc-timeout'];
    if (timeout === undefined || timeout === '') return;
    this.timeoutMs = parseGatewayTimeout(String(timeout));
    if (this.timeoutMs === undefined) throw new GrpcError(GrpcCode.invalidArgument, `invalid grpc-timeout: ${timeout}`);
  }
  /** Reads metadata from the HTTP headers, with or without grpc-gateway's `Grpc-Metadata-` prefix. */
  metadata(name: string): string | undefined {
    const { headers } = this.#request;
    const value = headers[`grpc-metadata-${name}`] ?? headers[name];
    return typeof value === 'string' ? value : undefined;
  }

  onCancel(act: () => void): void {
    this.#response.once('close', act);
  }
}

export function serveJson(
  request: IncomingMessage,
  response: ServerResponse,
  method: Method,
  options: GrpcServerOptions,
): void {
  let context: HttpContext;
  try {
    context = new HttpContext(request, response);
  } catch (error) {
    const { code, message } = error as GrpcError;
    sendJson(response, httpStatusOf(code), errorBody(code, message));
    return;
  }
  const call = new JsonCall(request, response, options, context);
  if (method.kind === 'unary') call.unary(method);
  else call.streaming(method);
}

const errorBody = (code: number, message: string) => ({ error: message, message, code });

class JsonCall {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #options: GrpcServerOptions;
  readonly #context: HttpContext;

  constructor(request: IncomingMessage, response: ServerResponse, options: GrpcServerOptions, context: HttpContext) {
    this.#request = request;
    this.#response = response;
    this.#options = options;
    this.#context = context;
    const { timeoutMs } = context;
    if (timeoutMs === undefined) return;
    const deadline = after(timeoutMs, () => this.#giveUp());
    response.once('close', () => clearTimeout(deadline));
  }

  #giveUp(): void {
    this.#fail(deadlineExceeded());
  }

  unary<Q, A>(method: UnaryMethod<Q, A>): void {
    let message: Q | undefined;
    this.#read(
      (json) => {
        message ??= fromJson(method.request, json);
        return 'enough';
      },
      () => {
        void this.#answer(method, message ?? method.request.create());
      },
    );
  }

  async #answer<Q, A>(method: UnaryMethod<Q, A>, request: Q): Promise<void> {
    // Fail a deadline under 1 ms here, because the core could respond before a timer fires.
    if ((this.#context.timeoutMs ?? 1) < 1) return this.#giveUp();
    try {
      this.#options.admit?.(this.#context);
      method.admitSize?.(encode(method.request, request).length);
      const answer = await method.handle(request, this.#context);
      const response = this.#response;
      if (!isLarge(method.response, answer)) return sendJson(response, 200, toJson(method.response, answer));
      const parts: Buffer[] = [];
      const isWanted = (): boolean => !response.headersSent && !response.destroyed;
      await runInSlices(toJsonInSlices(method.response, answer, parts), isWanted);
      if (isWanted()) sendParts(response, parts);
    } catch (error) {
      this.#fail(error);
    }
  }

  streaming<Q, A>(method: StreamMethod<Q, A>): void {
    const response = this.#response;
    response.setHeader('content-type', 'application/json');
    const stream: ServerStream<A> = {
      context: this.#context,
      send: (message) => {
        // The method learns of the end asynchronously, and a write after the end would raise an uncaught error.
        if (response.writableEnded) return;
        response.write(`${JSON.stringify({ result: toJson(method.response, message) })}\n`);
      },
      *sendInSlices(message) {
        const parts = [Buffer.from('{"result":')];
        yield* toJsonInSlices(method.response, message, parts);
        if (response.writableEnded) return;
        for (const part of parts) response.write(part);
        response.write('}\n');
      },
      get congested() {
        return response.writableNeedDrain;
      },
      hold: () => this.#request.pause(),
      release: () => this.#request.resume(),
      end: () => response.end(),
      fail: (error) => this.#fail(error),
    };
    try {
      this.#options.admit?.(this.#context);
      const listener = method.open(stream);
      response.on('close', () => listener.closed());
      response.on('drain', () => listener.drained());
      this.#read(
        (json) => {
          listener.message(fromJson(method.request, json));
          return 'more';
        },
        () => listener.ended(),
      );
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Passes the JSON objects in the body to `take` until it returns `enough`. Calls `ended` at the end of the body. */
  #read(take: (json: Json) => 'enough' | 'more', ended: () => void): void {
    const request = this.#request;
    const splitter = new JsonSplitter(lengthMax(this.#options.messageMaxBytes));
    const decoder = new StringDecoder('utf8');
    let failed = false;
    let enough = false;
    const guarded = (work: () => void): void => {
      if (failed) return;
      try {
        work();
      } catch (error) {
        failed = true;
        this.#fail(error);
      }
    };
    request.on('data', (chunk: Buffer) => {
      guarded(() => {
        // Like etcd, ignore the rest of the body.
        if (enough) return;
        for (const json of splitter.push(decoder.write(chunk))) enough ||= take(json as Json) === 'enough';
      });
    });
    request.on('end', () => {
      guarded(() => {
        if (splitter.partial && !enough) throw new SyntaxError('the body is not a complete JSON object');
        ended();
      });
    });
    request.on('error', () => {});
  }

  #fail(error: unknown): void {
    if (this.#response.writableEnded) return;
    const badInput = error instanceof SyntaxError || error instanceof ProtobufError;
    const { code, message } = badInput
      ? new GrpcError(GrpcCode.invalidArgument, error.message)
      : this.#options.translateError(error, this.#context);
    const status = httpStatusOf(code);
    const body = errorBody(code, message);
    if (!this.#response.headersSent) return sendJson(this.#response, status, body);
    const inStream = { grpc_code: code, http_code: status, http_status: STATUS_CODES[status] };
    this.#response.end(`${JSON.stringify({ error: { ...body, ...inStream } })}\n`);
  }
}

function sendParts(response: ServerResponse, parts: readonly Buffer[]): void {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  response.writeHead(200, { 'content-type': 'application/json', 'content-length': length });
  for (const part of parts) response.write(part);
  response.end();
}

export function sendJson(response: ServerResponse, status: number, body: Json): void {
  if (response.headersSent || response.destroyed) return;
  const text = JSON.stringify(body);
  response.writeHead(status, { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) });
  response.end(text);
}
