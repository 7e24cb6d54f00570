/**
 * One request that passes through a proxy. A router calls `send()` for each attempt, inspects the result, and ends the
 * exchange with `relay()` or `fail()`. Nothing is written to the client before that, so a request can be held and sent
 * again elsewhere.
 */
import {
  type Agent,
  type ClientRequest,
  request as httpRequest,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { type AttemptOutcome, outcomeOfStatus } from '../balancer/outcome.ts';
import type { Address, Connections } from '../client/connections.ts';
import { authorityOf } from '../registry/service-name.ts';
import { formatHead, responseHeaders } from './headers.ts';
import { ReplayableBody } from './replayable-body.ts';
import { tunnel } from './tunnel.ts';

export type SendResult =
  | { readonly kind: 'response'; readonly response: IncomingMessage }
  | { readonly kind: 'upgrade'; readonly response: IncomingMessage; readonly socket: Socket }
  /** The instance has not seen the request. */
  | { readonly kind: 'not-connected' }
  /** The instance may have processed the request. */
  | { readonly kind: 'no-response'; readonly isTimeout: boolean }
  /** The client has disconnected. */
  | { readonly kind: 'cancelled' };

export function outcomeOf(result: SendResult): AttemptOutcome {
  if (result.kind === 'response') return outcomeOfStatus(result.response.statusCode!);
  return result.kind === 'upgrade' ? 'success' : result.kind;
}

/** What the exchanges of one proxy share. */
export interface Forwarding {
  readonly connections: Connections;
  /** The time allowed for the response headers, counted from the last part of the request body. */
  readonly timeoutMs: number;
  readonly replayLimitBytes: number;
}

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
  readonly #forwarding: Forwarding;
  readonly #response: ServerResponse;
  readonly #body: ReplayableBody | undefined;
  /** The latest attempt. */
  #upstream: ClientRequest | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(forwarding: Forwarding, request: IncomingMessage, response: ServerResponse, isWebSocket: boolean) {
    const { headers, url = '/' } = request;
    const absolute = url.startsWith('/') ? null : ABSOLUTE_URL.exec(url);
    this.request = request;
    this.host = absolute?.[1] ?? headers.host;
    this.path = absolute === null ? url : (absolute[2] ?? '').replace(/^\/?/, '/');
    this.isWebSocket = isWebSocket;
    this.#forwarding = forwarding;
    this.#response = response;
    this.#body = hasBody(request)
      ? new ReplayableBody(request, forwarding.replayLimitBytes, () => this.#timer?.refresh())
      : undefined;
    response.on('close', () => this.#onClose());
  }

  /** Whether `send()` can be called again. */
  get isReplayable(): boolean {
    return this.#body?.isReplayable ?? true;
  }

  /** Whether the response is complete, or the client has disconnected. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Sends the request, and resolves at the response headers. `headers` come from `requestHeaders()`. The result of a
   * `previous` attempt is discarded once there is a connection, so it can still be relayed after `not-connected`.
   */
  send(to: Address, headers: readonly string[], previous?: SendResult): Promise<SendResult> {
    if (this.#isClosed) return Promise.resolve(CANCELLED);
    this.#body?.detach();
    const sendOn = (socket: Socket): Promise<SendResult> => {
      if (previous !== undefined) this.discard(previous);
      return this.#sendOn(socket, to, headers);
    };
    const { connections } = this.#forwarding;
    const idle = connections.reuse(to);
    return idle === undefined ? connections.open(to).then(sendOn, () => ({ kind: 'not-connected' })) : sendOn(idle);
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
    if (this.#isClosed) return this.discard(result);
    switch (result.kind) {
      case 'response':
        return this.#relayResponse(result.response);
      case 'upgrade':
        return this.#relayUpgrade(result.response, result.socket);
      case 'not-connected':
        return this.fail(502, 'not-connected', 'could not connect to any instance');
      case 'no-response':
        return result.isTimeout
          ? this.fail(504, 'timed-out', 'the instance did not respond in time; it may have processed the request')
          : this.fail(502, 'no-response', 'the instance sent no valid response; it may have processed the request');
      case 'cancelled':
        return;
    }
  }

  /** Ends the exchange with the proxy's own response. Programs read `reason` from the header `Quorate-Error`. */
  fail(status: number, reason: string, message: string, headers: Readonly<Record<string, string>> = {}): void {
    const response = this.#response;
    if (response.headersSent) return void response.destroy();
    const body = Buffer.from(`${message}\n`);
    response.statusMessage = '';
    response.writeHead(status, {
      ...headers,
      'Content-Type': 'text/plain; charset=utf-8',
      'Content-Length': body.length,
      'X-Content-Type-Options': 'nosniff',
      'Quorate-Error': reason,
    });
    response.end(body);
  }

  #sendOn(socket: Socket, to: Address, headers: readonly string[]): Promise<SendResult> {
    return new Promise((resolve) => {
      if (this.#isClosed) {
        socket.destroy();
        return resolve(CANCELLED);
      }
      const upstream = this.#createRequest(socket, to, headers);
      let isTimeout = false;
      const timer = setTimeout(() => {
        isTimeout = true;
        upstream.destroy();
      }, this.#forwarding.timeoutMs);
      const finish = (result: SendResult): void => {
        clearTimeout(timer);
        if (this.#timer === timer) this.#timer = undefined;
        resolve(result);
      };
      const onFailure = (): void => finish(this.#isClosed ? CANCELLED : { kind: 'no-response', isTimeout });
      this.#upstream = upstream;
      this.#timer = timer;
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

  #createRequest(socket: Socket, to: Address, forwarded: readonly string[]): ClientRequest {
    const { method, headers: received } = this.request;
    const headers = ['Host', this.host ?? authorityOf(to), ...forwarded];
    const length = received['content-length'];
    if (this.isWebSocket) headers.push('Connection', 'Upgrade', 'Upgrade', 'websocket');
    else if (received['transfer-encoding'] !== undefined) headers.push('Transfer-Encoding', 'chunked');
    else if (length !== undefined || !METHODS_WITHOUT_BODY.has(method!)) headers.push('Content-Length', length ?? '0');
    const agent = new OpenConnection(socket) as unknown as Agent;
    try {
      return httpRequest({ agent, method, path: this.path, headers: headers as never });
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  #relayResponse(upstream: IncomingMessage): void {
    const response = this.#response;
    // Node's parser lets a status below 100 through, and a 101 that upgrades nothing.
    if (upstream.statusCode! < 200) return this.relay({ kind: 'no-response', isTimeout: false });
    response.writeHead(upstream.statusCode!, responseHeaders(upstream));
    // The rest of a response is usually one read away. Waiting for it saves two writes.
    if (upstream.complete) this.#relayBody(upstream);
    else setImmediate(() => this.#relayBody(upstream));
  }

  #relayBody(upstream: IncomingMessage): void {
    const response = this.#response;
    if (upstream.complete && !upstream.destroyed) {
      // A flowing stream returns its chunks without joining them. They go out with the headers in one write.
      upstream.resume();
      while (upstream.readableLength > 0) response.write(upstream.read());
      return void response.end();
    }
    // A truncated response must not look complete to the client.
    if (upstream.destroyed) return void response.destroy();
    if (upstream.readableLength === 0) response.flushHeaders();
    upstream.on('close', () => upstream.readableEnded || response.destroy()).pipe(response);
  }

  #relayUpgrade(upstream: IncomingMessage, socket: Socket): void {
    const client = this.request.socket;
    const headers = [...responseHeaders(upstream), 'Connection', 'Upgrade', 'Upgrade', 'websocket'];
    this.#response.detachSocket(client);
    client.write(formatHead('HTTP/1.1 101 Switching Protocols', headers));
    tunnel(client, socket);
  }

  #onClose(): void {
    this.#isClosed = true;
    this.#body?.discard();
    // Only a complete attempt leaves its connection reusable.
    const upstream = this.#upstream as (ClientRequest & { readonly res?: IncomingMessage | null }) | undefined;
    if (!(upstream?.writableEnded && upstream.res?.complete && upstream.res.readableLength === 0)) upstream?.destroy();
  }
}

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}
