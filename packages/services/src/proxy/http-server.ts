import { createServer, type IncomingMessage, type Server, ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { EngineError } from '@quorate/engines';
import { isHeaderOverflow } from '../balancer/outcome.ts';
import { BUFFER_BYTES } from '../client/dialer.ts';
import { Exchange, type Forwarding, hasBody } from './exchange.ts';
import { formatHead, hasUnknownCoding, isLooping } from './headers.ts';
import { closeLingering, errorHeaders } from './reply.ts';

/** Ends the exchange. If it rejects with an `EngineError`, the client gets a matching status. */
export type ExchangeHandler = (exchange: Exchange) => Promise<void>;

/** Longer than the idle timeout of common clients and load balancers, so that they close first. */
const KEEP_ALIVE_MS = 75_000;
const HEADERS_TIMEOUT_MS = 60_000;

/** Creates a server that passes each HTTP request and WebSocket handshake to `handle`. */
export function forwardingServer(forwarding: Forwarding, handle: ExchangeHandler): Server {
  const serve = (exchange: Exchange): void => {
    const { request, path } = exchange;
    if (!path.startsWith('/') && path !== '*') exchange.fail(400, 'bad-request', 'only http:// URLs are forwarded');
    else if (hasUnknownCoding(request))
      exchange.fail(501, 'bad-request', 'only the transfer coding "chunked" is supported');
    else if (isLooping(request)) exchange.fail(508, 'loop', 'the request is being forwarded in a loop');
    else handle(exchange).catch((error: unknown) => refuse(exchange, error));
  };
  // Each exchange limits the pauses of an upload. Its total duration has no limit.
  const timeouts = { keepAliveTimeout: KEEP_ALIVE_MS, headersTimeout: HEADERS_TIMEOUT_MS, requestTimeout: 0 };
  const options = { ...timeouts, highWaterMark: BUFFER_BYTES, maxHeaderSize: forwarding.headersMaxBytes };
  // Another offer, such as `Upgrade: h2c`, is served as an ordinary request.
  const server = createServer({ ...options, shouldUpgradeCallback: isWebSocket }, (request, response) =>
    serve(new Exchange(forwarding, request, response, false)),
  );
  // Node.js would drop further headers silently.
  server.maxHeadersCount = 0;
  // The instance answers `Expect`.
  for (const event of ['checkContinue', 'checkExpectation'])
    server.on(event, (request, response) => server.emit('request', request, response));
  server.on('clientError', (error, socket) => refuseConnection(socket as Socket, error, forwarding.headersMaxBytes));
  return server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on('error', () => {});
    // An upgrade that is pipelined behind an unfinished response cannot take over the connection.
    if ((socket as { _httpMessage?: unknown })._httpMessage) return void socket.destroy();
    if (head.length > 0) socket.unshift(head);
    serve(new Exchange(forwarding, request, responseOn(socket, request), true));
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

/** Answers a request that could not be parsed. */
function refuseConnection(socket: Socket, error: NodeJS.ErrnoException, headersMaxBytes: number): void {
  // The parser reports the error again for each part that arrives while the connection is closing.
  if (socket.writableEnded) return;
  if (!socket.writable || (socket as { _httpMessage?: ServerResponse })._httpMessage?.headersSent)
    return void socket.destroy();
  const [status, reason, message] = isHeaderOverflow(error)
    ? [431, 'headers-too-large', `the request headers exceed ${headersMaxBytes} bytes`]
    : error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
      ? [408, 'request-timeout', 'the request headers did not arrive in time']
      : [400, 'bad-request', 'the request is not valid HTTP/1.1'];
  const body = Buffer.from(`${message}\n`);
  const headers = [...errorHeaders(reason, body), 'Connection', 'close'];
  socket.write(Buffer.concat([formatHead(`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, headers), body]));
  closeLingering(socket);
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
