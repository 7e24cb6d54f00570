/** Records what a handler writes to a Node.js response, and delays the end of the response until it is stored. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { abandon, type RequestClaim, storeResponse } from '../completion.ts';
import { INTERRUPTED } from '../problems.ts';
import { asPossiblyCut } from '../request-body/uploads.ts';
import { DisconnectAwareness } from './disconnect.ts';
import { holdOpen } from './hold-open.ts';
import { BODYLESS_STATUSES, contentLength, type HttpResponse, headerListOf, isTruncated } from './http-response.ts';
import {
  callBackAfter,
  chunksIn,
  headersAtWriteHead,
  isDisconnected,
  isFunction,
  isValidEnd,
  refuseWriteAfterEnd,
  type Writable,
} from './node-response.ts';

const HEADER_AT_END =
  'a response was truncated: middleware that changes headers inside res.end() must come after the idempotency middleware';
/** Within this time, a source that was paused at its last chunk ends, and one that compression has paused resumes. */
const STALLED_MS = 1000;
/** With any of these headers, the handler has chosen how the end of the body is recognised. */
const FRAMING = ['content-length', 'transfer-encoding', 'trailer'];

/** Nothing can end a response that has been garbage collected. */
const collected = new FinalizationRegistry<RequestClaim>((claim) => void abandon(claim));

type State =
  | { readonly kind: 'recording' }
  /** The handler has ended the response. `passedOn` resolves when it is stored and Node.js has been told to end it. */
  | { readonly kind: 'ended'; readonly passedOn: Promise<void> }
  /** The claim has ended without the handler, whose calls now pass through. */
  | { readonly kind: 'abandoned' };

export class NodeRecorder {
  readonly #request: IncomingMessage & { readonly timedout?: unknown };
  readonly #response: ServerResponse;
  readonly #claim: RequestClaim;
  readonly #original: Omit<Writable, 'flushHeaders'>;
  readonly #awareness: DisconnectAwareness;
  #state: State = { kind: 'recording' };
  /** Recording stops when the body is too large to store. */
  readonly #chunks: Uint8Array[] = [];
  #sizeBytes = 0;
  #head: Omit<HttpResponse, 'body'> | undefined;
  #isHeadWritten: boolean;
  /**
   * The status at the first write. If the client has left, that write sends no head, so the status can still change.
   */
  #firstStatus: number | undefined;
  /** How far the response had got when the connection closed. */
  #atClose: { readonly chunks: number; readonly isHeadWritten: boolean } | undefined;
  /** Over HTTP/2, an interrupted upload ends normally, so the handler may have responded to only a part of it. */
  #mayUploadBeCut: boolean;

  /** @param wrapper The framework's own request object, if it has one. */
  constructor(request: IncomingMessage, response: ServerResponse, claim: RequestClaim, wrapper?: object) {
    this.#request = request;
    this.#response = response;
    this.#claim = claim;
    this.#isHeadWritten = response.headersSent;
    this.#mayUploadBeCut = request.httpVersionMajor > 1 && isDisconnected(response);
    collected.register(response, claim, claim);
    response.prependOnceListener('close', () => this.#onClose());
    // A stream that is piped in after the client has left, as by `sendFile()`, stalls and never ends the response.
    response.on('pipe', (source) => this.#hasClosed && whenStalled(source, () => this.#abandon()));
    // This comes after our own listeners, so that they do not count as the handler's.
    this.#awareness = new DisconnectAwareness(request, response, wrapper);
    if (isDisconnected(response)) this.#noteDisconnect();
    const { destroy, end, write, writeHead } = response as unknown as Writable;
    this.#original = { destroy, end, write, writeHead };
    Object.assign(response, {
      writeHead: (status, ...rest) => this.#writeHead(status, rest),
      write: (...parameters) => this.#write(parameters),
      end: (...parameters) => this.#end(parameters),
      destroy: (...parameters) => {
        this.#abandon();
        return destroy.apply(response, parameters);
      },
    } satisfies Partial<Writable>);
  }

  /** Call this if the body comes from a source that is cancelled when the client leaves. */
  dependsOnClient(): void {
    if (this.#hasClosed) this.#abandon();
    else this.#response.once('close', () => this.#abandon());
  }

  get #hasClosed(): boolean {
    return isDisconnected(this.#response) || this.#atClose !== undefined;
  }

  /**
   * Over HTTP/2, a write after the client has left destroys the response, and Fastify writes large values in pieces.
   */
  get #swallowsWrites(): boolean {
    return (
      this.#request.httpVersionMajor > 1 &&
      this.#awareness.unobserved(() => isDisconnected(this.#response)) &&
      contentLength(this.#responseWith(new Uint8Array(0))) !== undefined
    );
  }

  #responseWith(body: Uint8Array): HttpResponse {
    const response = this.#response;
    return { status: response.statusCode, headers: headerListOf(response.getHeaders()), ...this.#head, body };
  }

  /** A client that has left is no reason to give up, because the handler may still finish. */
  #onClose(): void {
    if (this.#state.kind !== 'recording') return;
    const [request, response] = [this.#request, this.#response];
    this.#atClose = { chunks: this.#chunks.length, isHeadWritten: this.#isHeadWritten };
    this.#mayUploadBeCut ||= request.httpVersionMajor > 1 && !request.readableEnded;
    if (this.#isHeadWritten && !wasClosedByClient(request)) this.#abandon();
    // A stream that is piped into the response stops here, and nothing will end it.
    response.once('unpipe', () => this.#abandon());
    this.#noteDisconnect();
    queueMicrotask(() => this.#state.kind === 'recording' && this.#swallowsWrites && response.emit('drain'));
  }

  #noteDisconnect(): void {
    // Compression would turn the response into a stream, which stalls without a reader.
    this.#request.headers['accept-encoding'] = 'identity';
    this.#awareness.disconnected();
  }

  #writeHead(status: unknown, rest: readonly unknown[]): unknown {
    // Read the headers first, because earlier middleware may change them on the way out, for example to compress.
    const headers = headersAtWriteHead(this.#response, rest);
    const result = this.#original.writeHead.call(this.#response, status, ...rest);
    this.#head ??= { status: Number(status), headers };
    this.#isHeadWritten = true;
    return result;
  }

  #write(parameters: unknown[]): unknown {
    const write = (): unknown => this.#original.write.apply(this.#response, parameters);
    if (this.#state.kind === 'ended') return refuseWriteAfterEnd(parameters.at(-1));
    if (this.#state.kind === 'abandoned') return write();
    this.#firstStatus ??= this.#head?.status ?? Number(this.#response.statusCode);
    for (const chunk of this.#sizeBytes > this.#claim.bodyMaxBytes ? [] : chunksIn(parameters)) {
      this.#chunks.push(chunk);
      this.#sizeBytes += chunk.length;
    }
    // A callback would receive an error if the client had left.
    if (parameters.some(isFunction)) this.#awareness.watch();
    else if (this.#swallowsWrites) return true;
    return this.#awareness.unobserved(write);
  }

  #end(parameters: unknown[]): unknown {
    const response = this.#response;
    const { end, write, destroy } = this.#original;
    if (this.#state.kind === 'ended') return callBackAfter(response, this.#state.passedOn, parameters);
    // Node.js throws for an invalid argument, and the handler may still send another response.
    if (this.#state.kind === 'abandoned' || !isValidEnd(parameters[0])) return end.apply(response, parameters);
    // Read this first, because the calls below would count as the handler asking whether the client has left.
    const mayKnow = this.#awareness.mayKnow;
    const chunks = [...this.#chunks, ...chunksIn(parameters)];
    const body = Buffer.concat(chunks);
    // The headers become immutable now, as after any other `end`.
    if (!response.headersSent) writeImplicitHead(response, this.#chunks.length === 0 ? body.length : 0);
    Object.defineProperty(response, 'writableEnded', { value: true, configurable: true });
    const recorded = this.#responseWith(body);
    const isIncomplete = this.#isIncomplete(recorded, chunks.length, mayKnow);
    const letGo = holdOpen(this.#request, response);
    const passOn = (): void => {
      Reflect.deleteProperty(response, 'writableEnded');
      Object.assign(response, { write });
      end.call(response, ...parameters.filter((each) => !isFunction(each)));
    };
    const passedOn = this.#store(isIncomplete ? INTERRUPTED : recorded)
      .then(passOn)
      .catch((error: unknown) => {
        if (Object(error).code === 'ERR_HTTP_HEADERS_SENT')
          this.#claim.warnings.once('QUORATE_IDEMPOTENCY', HEADER_AT_END);
        destroy.call(response, error);
      })
      .finally(letGo);
    this.#state = { kind: 'ended', passedOn };
    return callBackAfter(response, passedOn, parameters);
  }

  /** @param mayKnow Whether the handler may know that its client has left, and so may have stopped early. */
  #isIncomplete(recorded: HttpResponse, chunkCount: number, mayKnow: boolean): boolean {
    const { status, body } = recorded;
    if (BODYLESS_STATUSES.includes(status)) return false;
    const hasLeft = isDisconnected(this.#response);
    // If no head was sent, an error handler may have appended its response to the handler's output.
    if (hasLeft && status >= 400 && (this.#firstStatus ?? status) !== status) return true;
    const isStreamed = this.#chunks.length > 0 || this.#atClose?.isHeadWritten === true;
    const length = contentLength(recorded);
    if (length !== undefined) {
      const hasWrongLength = hasLeft && isStreamed ? body.length !== Number(length) : isTruncated(recorded);
      return hasWrongLength && this.#sizeBytes <= this.#claim.bodyMaxBytes;
    }
    // A handler that adds nothing after its client has left midway has probably been told by other middleware.
    const hasStopped = chunkCount > 0 && chunkCount === this.#atClose?.chunks;
    return hasStopped || (mayKnow && (isStreamed || lacksBody(recorded)));
  }

  #abandon(): void {
    if (this.#state.kind !== 'recording') return;
    this.#state = { kind: 'abandoned' };
    // A client that knows the length may leave after the last byte, before the source has read its own end.
    const recorded = this.#responseWith(Buffer.concat(this.#chunks));
    const isComplete = recorded.body.length > 0 && recorded.body.length === Number(contentLength(recorded));
    void this.#store(isComplete ? recorded : INTERRUPTED);
  }

  #store(response: HttpResponse): Promise<void> {
    const claim = this.#claim;
    collected.unregister(claim);
    // Set by the `connect-timeout` package.
    if (this.#request.timedout === true) claim.exchange.hasTimedOut = true;
    const uploadRead = this.#mayUploadBeCut ? () => asPossiblyCut(claim.uploadRead?.()) : claim.uploadRead;
    return storeResponse({ ...claim, uploadRead }, response);
  }
}

function whenStalled(source: Readable, onStalled: () => void): void {
  const check = (): void => {
    if (!source.readableEnded && (source.destroyed || source.readableFlowing === false)) onStalled();
  };
  let timer: NodeJS.Timeout | undefined;
  for (const event of ['pause', 'close'])
    source.on(event, () => {
      timer = timer?.refresh() ?? setTimeout(check, STALLED_MS).unref();
    });
}

/** A `length` of 0 is not declared. Throws for an invalid status, and then leaves the headers unchanged. */
function writeImplicitHead(response: ServerResponse, length: number): void {
  const addsLength = length > 0 && response.statusCode !== 204 && !FRAMING.some((name) => response.hasHeader(name));
  if (addsLength) response.setHeader('content-length', length);
  try {
    response.writeHead(response.statusCode);
  } catch (error) {
    if (addsLength) response.removeHeader('content-length');
    throw error;
  }
}

/** tRPC and Koa end a response without writing its body if the client has left. */
const lacksBody = ({ status, headers, body }: HttpResponse): boolean =>
  body.length === 0 && (status === 200 || headers.some(([name]) => name.toLowerCase() === 'content-type'));

/** Otherwise the server closed the connection, as Express does when a handler fails in the middle of its response. */
const wasClosedByClient = ({ httpVersionMajor, socket }: IncomingMessage): boolean =>
  httpVersionMajor > 1 || socket.readableEnded || socket.errored !== null;
