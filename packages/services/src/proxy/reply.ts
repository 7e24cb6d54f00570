/** Writes to the client of a proxy: an instance's response as it arrived, or the proxy's own. */
import type { IncomingMessage, InformationEvent, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { BUFFER_BYTES } from '../client/dialer.ts';
import { copyTrailers, formatHead, responseHeaders } from './headers.ts';

/** How long a connection that is closing keeps reading. */
const LINGER_MS = 5000;
/** Node's parser accepts more than its writer does. */
const REASON_PHRASE = /^[\t -~\x80-\xff]*$/;

/** Node.js can write only some informational responses, and only with some headers. */
type RawResponse = ServerResponse & { _sent100: boolean; _writeRaw(data: Buffer): void };

/**
 * Closes a connection whose client may still be sending. Closing with unread data would reset it, and the client could
 * lose the response.
 */
export function closeLingering(socket: Socket): void {
  if (socket.destroyed) return;
  const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(timer)).end();
}

/** Returns the headers of the proxy's own response. Programs read `reason` from `Quorate-Error`. */
export function errorHeaders(reason: string, body: Buffer): string[] {
  return [
    ...['Content-Type', 'text/plain; charset=utf-8', 'Content-Length', String(body.length)],
    ...['X-Content-Type-Options', 'nosniff', 'Quorate-Error', reason],
  ];
}

const reasonOf = ({ statusMessage = '' }: { readonly statusMessage?: string | undefined }): string =>
  REASON_PHRASE.test(statusMessage) ? statusMessage : '';

export class Reply {
  readonly #request: IncomingMessage;
  readonly #response: RawResponse;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.#request = request;
    this.#response = response as RawResponse;
  }

  /** Whether the client has been told to send its body. */
  get hasContinued(): boolean {
    return this.#response._sent100;
  }

  /** Passes on a response such as 100 Continue or 103 Early Hints. */
  inform(information: InformationEvent): void {
    const response = this.#response;
    const { statusCode } = information;
    // HTTP/1.0 has no such responses, and a client that does not read must not make them pile up.
    if (!this.#hasChunks || response.headersSent || response.writableLength > BUFFER_BYTES) return;
    // A retry must not make the client send its body twice.
    if (statusCode === 100 && this.hasContinued) return;
    response._sent100 ||= statusCode === 100;
    response._writeRaw(formatHead(`HTTP/1.1 ${statusCode} ${reasonOf(information)}`, responseHeaders(information)));
  }

  /** Passes on a final response. If the instance ends its connection during the upload, so does the proxy. */
  relay(upstream: IncomingMessage, isUploadRefused: boolean): void {
    const response = this.#response;
    const status = upstream.statusCode!;
    const headers = responseHeaders(upstream);
    const { 'content-length': length, trailer } = upstream.headers;
    const hasBody = this.#request.method !== 'HEAD' && status !== 204 && status !== 304;
    if (length !== undefined) headers.push('Content-Length', length);
    else if (trailer !== undefined && hasBody && this.#hasChunks) headers.push('Trailer', trailer);
    if (isUploadRefused) response.shouldKeepAlive = false;
    response.sendDate = false;
    this.#writeHead(status, reasonOf(upstream), headers);
    // The rest of a response is usually one read away. Waiting for it saves two writes.
    if (upstream.complete) this.#relayBody(upstream);
    else setImmediate(() => this.#relayBody(upstream));
  }

  fail(status: number, reason: string, message: string, headers: Readonly<Record<string, string>>): void {
    const response = this.#response;
    if (response.headersSent) return void this.#request.socket.destroy();
    const body = Buffer.from(`${message}\n`);
    response.statusMessage = '';
    this.#writeHead(status, undefined, [...Object.entries(headers).flat(), ...errorHeaders(reason, body)]);
    response.end(body);
  }

  get #hasChunks(): boolean {
    return this.#request.httpVersion !== '1.0';
  }

  #writeHead(status: number, reason: string | undefined, headers: string[]): void {
    const response = this.#response;
    const { socket } = this.#request;
    // Node.js reads header bytes as Latin-1, but `flushHeaders()` writes them in the socket's default encoding.
    socket.setDefaultEncoding('latin1');
    // Node.js calls this after the last response of a connection.
    if (!this.#request.complete) socket.destroySoon = () => this.#closeAfterResponse();
    response.writeHead(status, reason, headers);
    // While a pipelined response waits for the socket, Node.js would queue its head before the informational ones.
    if (response.socket === null) response.flushHeaders();
  }

  #closeAfterResponse(): void {
    const { socket, complete } = this.#request;
    if (complete) socket.end(() => socket.destroy());
    else closeLingering(socket);
  }

  #relayBody(upstream: IncomingMessage): void {
    const response = this.#response;
    if (upstream.complete || upstream.destroyed) return this.#finish(upstream);
    if (upstream.readableLength === 0) response.flushHeaders();
    upstream.once('close', () => this.#finish(upstream)).pipe(response, { end: false });
  }

  /** Writes the rest of a response that is complete or has broken off. */
  #finish(upstream: IncomingMessage): void {
    const response = this.#response;
    if (response.destroyed) return;
    // A flowing stream returns its chunks without joining them. They go out with the headers in one write.
    upstream.unpipe(response).resume();
    for (let chunk = upstream.read(); chunk !== null; chunk = upstream.read()) response.write(chunk);
    if (upstream.complete && upstream.errored === null) {
      copyTrailers(upstream, response);
      return void response.end();
    }
    // A truncated response must not look complete. Without a length or chunks, only a reset shows that.
    const { socket } = response;
    if (socket === null) return void response.destroy();
    const isFramed = this.#hasChunks || upstream.headers['content-length'] !== undefined;
    response.flushHeaders();
    socket.write('', () => (isFramed || 'encrypted' in socket ? socket.destroy() : socket.resetAndDestroy()));
  }
}
