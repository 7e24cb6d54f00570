import { createServer, type IncomingMessage, type Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { EngineError } from '@quorate/engines';
import { BUFFER_BYTES } from '../client/connections.ts';
import { Exchange, type Forwarding, hasBody } from './exchange.ts';
import { formatHead, isLooping, withoutHeaders } from './headers.ts';

/** Ends the exchange. If it rejects with an `EngineError`, the client gets a matching status. */
export type ExchangeHandler = (exchange: Exchange) => Promise<void>;

/** Longer than the idle timeout of common clients and load balancers, so that they close first. */
const KEEP_ALIVE_MS = 75_000;

/** Creates a server that passes each HTTP request and WebSocket handshake to `handle`. */
export function forwardingServer(forwarding: Forwarding, handle: ExchangeHandler): Server {
  const serve = (exchange: Exchange): void => {
    const { request, path } = exchange;
    const coding = request.headers['transfer-encoding'];
    if (!path.startsWith('/') && path !== '*') exchange.fail(400, 'bad-request', 'only http:// URLs are forwarded');
    else if (coding !== undefined && coding.toLowerCase() !== 'chunked')
      exchange.fail(501, 'bad-request', 'only the transfer coding "chunked" is supported');
    else if (isLooping(request)) exchange.fail(508, 'loop', 'the request is being forwarded in a loop');
    else handle(exchange).catch((error: unknown) => refuse(exchange, error));
  };
  const server = createServer({ keepAliveTimeout: KEEP_ALIVE_MS, highWaterMark: BUFFER_BYTES }, (request, response) =>
    serve(new Exchange(forwarding, request, response, false)),
  );
  return server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on('error', () => {});
    // An upgrade that is pipelined behind an unfinished response cannot take over the connection.
    if ((socket as { _httpMessage?: unknown })._httpMessage) return void socket.destroy();
    if (head.length > 0) socket.unshift(head);
    if (isWebSocket(request)) serve(new Exchange(forwarding, request, responseOn(socket, request), true));
    else declineUpgrade(server, request, socket);
  });
}

function isWebSocket(request: IncomingMessage): boolean {
  return request.method === 'GET' && request.headers.upgrade?.toLowerCase() === 'websocket' && !hasBody(request);
}

/** Creates the response to a handshake that is refused. Node.js has already released the socket. */
function responseOn(socket: Socket, request: IncomingMessage): ServerResponse {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  socket.on('drain', () => response.emit('drain'));
  return response.on('finish', () => socket.destroySoon());
}

/** Serves an offer such as `Upgrade: h2c` as an ordinary request, by parsing it again without the offer. */
function declineUpgrade(server: Server, request: IncomingMessage, socket: Socket): void {
  const { method, url, httpVersion, rawHeaders } = request;
  const headers = withoutHeaders(rawHeaders, (name) => name === 'upgrade');
  socket.unshift(formatHead(`${method} ${url} HTTP/${httpVersion}`, headers));
  server.emit('connection', socket);
}

/** The messages of other errors can name internal addresses, so clients do not get them. */
function refuse(exchange: Exchange, error: unknown): void {
  if (!(error instanceof EngineError)) return exchange.fail(502, 'not-forwarded', 'the message could not be forwarded');
  const { code, reason, message, retryAfterMs = 0 } = error;
  if (code === 'invalid-argument') return exchange.fail(400, 'bad-request', message);
  const headers = { 'Retry-After': String(Math.max(1, Math.ceil(retryAfterMs / 1000))) };
  if (reason === 'no-instances' || reason === 'circuit-open') return exchange.fail(503, reason, message, headers);
  exchange.fail(503, 'registry-unavailable', 'the service could not be looked up in the registry', headers);
}
