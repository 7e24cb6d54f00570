/**
 * One request that passes through a proxy. A router calls `send()` for each attempt, inspects the result, and ends the
 * exchange with `relay()` or `fail()`. Only informational responses reach the client before that, so a request can be
 * held and sent again elsewhere.
 */
import {
  type Agent,
  type ClientRequest,
  request as httpRequest,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import {
  type AttemptOutcome,
  type Failure,
  isHeaderOverflow,
  outcomeOfFailure,
  outcomeOfStatus,
} from '../balancer/outcome.ts';
import type { Connections } from '../client/connections.ts';
import type { Address, Destination } from '../client/dialer.ts';
import { authorityOf } from '../registry/service-name.ts';
import { formatHead, hasUnknownCoding, responseHeaders } from './headers.ts';
import { ReplayableBody } from './replayable-body.ts';
import { Reply } from './reply.ts';
import { tunnel } from './tunnel.ts';

export type SendResult =
  | { readonly kind: 'response'; readonly response: IncomingMessage }
  | { readonly kind: 'upgrade'; readonly response: IncomingMessage; readonly socket: Socket }
  | Failure;

export function outcomeOf(result: SendResult): AttemptOutcome {
  if (result.kind === 'response') return outcomeOfStatus(result.response.statusCode!);
  return result.kind === 'upgrade' ? 'success' : outcomeOfFailure(result);
}

/** What the exchanges of one proxy share. */
export interface Forwarding {
  readonly connections: Connections;
  /** The time allowed for the response headers, counted from the last progress of the request body. */
  readonly timeoutMs: number;
  readonly replayLimitBytes: number;
  readonly headersMaxBytes: number;
}

/** Node.js stores the response here. */
type Upstream = ClientRequest & { readonly res?: IncomingMessage | null };

const ABSOLUTE_URL = /^http:\/\/([^/?#@]+)([/?].*)?$/i;
/** Node.js would give these a chunked body if they had no length. */
const METHODS_WITHOUT_BODY = new Set(['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE']);
const CANCELLED: SendResult = { kind: 'cancelled' };

/** The least that `http.request()` accepts as an agent. It hands over a connection that is already open. */
class OpenConnection {
  readonly protocol = 'http:';
  readonly keepAlive = true;
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  addRequest(request: ClientRequest): void {
    request.onSocket(this.#socket);
  }
}

export class Exchange {
  readonly request: IncomingMessage;
  /** The host that the client asked for, from an absolute URL or from `Host`. */
  readonly host: string | undefined;
  /** The path and query. */
  readonly path: string;
  readonly isWebSocket: boolean;
  /** Called once, when the response or the WebSocket has ended or the client has disconnected. */
  onClose: (() => void) | undefined;
  readonly #forwarding: Forwarding;
  readonly #reply: Reply;
  readonly #response: ServerResponse;
  readonly #body: ReplayableBody | undefined;
  /** The latest attempt. */
  #upstream: Upstream | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** `failed`: the proxy's own response is being written. */
  #state: 'open' | 'tunnel' | 'failed' | 'closed' = 'open';

  constructor(forwarding: Forwarding, request: IncomingMessage, response: ServerResponse, isWebSocket: boolean) {
    const { headers, url = '/' } = request;
    const absolute = url.startsWith('/') ? null : ABSOLUTE_URL.exec(url);
    this.request = request;
    this.host = absolute?.[1] ?? headers.host;
    this.path = absolute === null ? url : (absolute[2] ?? '').replace(/^\/?/, '/');
    this.isWebSocket = isWebSocket;
    this.#forwarding = forwarding;
    this.#response = response;
    this.#reply = new Reply(request, response);
    this.#body = hasBody(request)
      ? new ReplayableBody(request, forwarding.replayLimitBytes, () => this.#timer?.refresh())
      : undefined;
    response.on('close', () => this.#close());
    // Node.js does not close a response that is waiting behind another one on the connection.
    if (response.socket === null) request.once('close', () => request.socket.destroyed && this.#close());
  }

  /** Whether `send()` can be called again. */
  get isReplayable(): boolean {
    return this.#body?.isReplayable ?? true;
  }

  /** Whether the exchange has ended, or the client has disconnected. */
  get isClosed(): boolean {
    return this.#state === 'failed' || this.#state === 'closed';
  }

  /**
   * Sends the request, and resolves at the response headers. `headers` come from `requestHeaders()`. The result of a
   * `previous` attempt is discarded once there is a connection, so it can still be relayed after `not-connected`.
   */
  send(to: Destination, headers: readonly string[], previous?: SendResult): Promise<SendResult> {
    if (this.isClosed) return Promise.resolve(CANCELLED);
    this.#body?.detach();
    const { instance } = to;
    const sendOn = (socket: Socket): Promise<SendResult> => {
      if (previous !== undefined) this.discard(previous);
      return this.#sendOn(socket, instance, headers);
    };
    const { connections } = this.#forwarding;
    // If one idle connection has been closed, the others may have been too.
    const idle = previous?.kind === 'broken' ? undefined : connections.reuse(to);
    if (idle !== undefined) return sendOn(idle);
    return connections.open(to).then(sendOn, (error: unknown) => ({ kind: 'not-connected', error }));
  }

  /** Drops the result of an attempt. Call it before holding the request. */
  discard(result: SendResult): void {
    this.#body?.detach();
    if (result.kind === 'upgrade') result.socket.destroy();
    // A complete exchange leaves its connection reusable.
    if (result.kind === 'response' && result.response.complete && this.#upstream?.writableEnded)
      result.response.resume();
    else this.#upstream?.destroy();
    this.#upstream = undefined;
  }

  /** Ends the exchange with the result of an attempt. */
  relay(result: SendResult): void {
    if (this.isClosed) return this.discard(result);
    switch (result.kind) {
      case 'response':
        return this.#relayResponse(result.response);
      case 'upgrade':
        return this.#relayUpgrade(result.response, result.socket);
      case 'not-connected':
        return this.fail(502, 'not-connected', 'could not connect to any instance');
      case 'timed-out':
        return result.bodyStalledMs > 0
          ? this.fail(408, 'request-timeout', 'the request body has stalled', { Connection: 'close' })
          : this.fail(504, 'timed-out', 'the instance did not respond in time; it may have processed the request');
      case 'broken':
        return isHeaderOverflow(result.error)
          ? this.fail(502, 'headers-too-large', `the response headers exceed ${this.#forwarding.headersMaxBytes} bytes`)
          : this.#failWithoutResponse();
      case 'cancelled':
        return;
    }
  }

  /** Ends the exchange with the proxy's own response. If a response has begun, it closes the connection instead. */
  fail(status: number, reason: string, message: string, headers: Readonly<Record<string, string>> = {}): void {
    if (this.isClosed) return;
    if (this.#state === 'tunnel') this.request.socket.destroy();
    else this.#reply.fail(status, reason, message, headers);
    this.#state = 'failed';
  }

  #failWithoutResponse(): void {
    this.fail(502, 'no-response', 'the instance sent no valid response; it may have processed the request');
  }

  /** A client that waits for 100 Continue is not the one that stalls. */
  get #bodyStalledMs(): number {
    const body = this.#body;
    const awaitsContinue = this.request.headers.expect !== undefined && !this.#reply.hasContinued && !body?.hasBegun;
    return body === undefined || awaitsContinue ? 0 : body.stalledMs;
  }

  #sendOn(socket: Socket, to: Address, headers: readonly string[]): Promise<SendResult> {
    return new Promise((resolve) => {
      if (this.isClosed) {
        socket.destroy();
        return resolve(CANCELLED);
      }
      const { timeoutMs } = this.#forwarding;
      const { bytesRead } = socket;
      const upstream = this.#createRequest(socket, to, headers);
      const timer = setTimeout(() => {
        finish({
          kind: 'timed-out',
          isCallersDeadline: false,
          waitedMs: timeoutMs,
          bodyStalledMs: this.#bodyStalledMs,
        });
        upstream.destroy();
      }, timeoutMs);
      const finish = (result: SendResult): void => {
        clearTimeout(timer);
        if (this.#timer === timer) this.#timer = undefined;
        resolve(result);
      };
      const onFailure = (error?: Error): void => {
        // Node.js would take a reset for the end of a response that has no length.
        if (error !== undefined && upstream.res?.complete === false) upstream.res.destroy(error);
        if (this.#timer !== timer) return;
        const wasIdle = bytesRead > 0 && socket.bytesRead === bytesRead;
        finish(this.isClosed ? CANCELLED : { kind: 'broken', error, wasIdle, bodyStalledMs: this.#bodyStalledMs });
      };
      this.#upstream = upstream;
      this.#timer = timer;
      upstream.on('information', (information) => {
        timer.refresh();
        this.#reply.inform(information);
      });
      upstream.on('response', (response) => finish({ kind: 'response', response }));
      upstream.on('error', onFailure).on('close', onFailure);
      if (this.isWebSocket)
        upstream.on('upgrade', (response, upgraded, head) => {
          if (head.length > 0) upgraded.unshift(head);
          finish({ kind: 'upgrade', response, socket: upgraded });
        });
      if (this.#body === undefined) upstream.end();
      else this.#body.sendTo(upstream);
    });
  }

  #createRequest(socket: Socket, to: Address, forwarded: readonly string[]): Upstream {
    const { method, headers: received } = this.request;
    const headers = ['Host', this.host ?? authorityOf(to), ...forwarded];
    const { 'content-length': length, trailer } = received;
    if (this.isWebSocket) headers.push('Connection', 'Upgrade', 'Upgrade', 'websocket');
    else if (received['transfer-encoding'] !== undefined)
      headers.push('Transfer-Encoding', 'chunked', ...(trailer === undefined ? [] : ['Trailer', trailer]));
    else if (length !== undefined || !METHODS_WITHOUT_BODY.has(method!)) headers.push('Content-Length', length ?? '0');
    // Node.js reads header bytes as Latin-1, but writes headers without a body in the socket's default encoding.
    const agent = new OpenConnection(socket.setDefaultEncoding('latin1')) as unknown as Agent;
    const maxHeaderSize = this.#forwarding.headersMaxBytes;
    try {
      const upstream = httpRequest({ agent, method, path: this.path, headers: headers as never, maxHeaderSize });
      upstream.maxHeadersCount = 0;
      return upstream;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  #relayResponse(response: IncomingMessage): void {
    // Node's parser lets a status below 100 through, and a 101 that upgrades nothing.
    if (response.statusCode! < 200 || hasUnknownCoding(response)) return this.#failWithoutResponse();
    this.#reply.relay(response, !this.request.complete && this.#upstream?.shouldKeepAlive === false);
  }

  #relayUpgrade(upstream: IncomingMessage, socket: Socket): void {
    const client = this.request.socket;
    const headers = [...responseHeaders(upstream), 'Connection', 'Upgrade', 'Upgrade', 'websocket'];
    this.#state = 'tunnel';
    this.#response.detachSocket(client);
    client.once('close', () => this.#close()).write(formatHead('HTTP/1.1 101 Switching Protocols', headers));
    tunnel(client, socket);
  }

  #close(): void {
    if (this.#state === 'closed') return;
    const [upstream, client] = [this.#upstream, this.request.socket];
    const isAnswered = upstream?.res?.complete === true && upstream.res.readableLength === 0;
    const isUploading = this.#state === 'open' && isAnswered && !upstream.writableEnded && !upstream.destroyed;
    this.#state = 'closed';
    this.onClose?.();
    const release = (): void => {
      this.#body?.discard();
      // Only a complete attempt leaves its connection reusable.
      if (!(isAnswered && upstream.writableEnded)) upstream?.destroy();
    };
    if (!isUploading || client.destroyed) return release();
    // An instance that has responded early, and keeps its connection open, may still be reading the body.
    client.once('close', release);
    upstream.once('close', () => {
      client.off('close', release);
      release();
    });
  }
}

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}
