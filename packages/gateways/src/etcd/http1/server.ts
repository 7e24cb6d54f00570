/** The HTTP/1.1 side of the etcd port: health checks, version, metrics and the JSON gateway. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Core } from '@quorate/cluster/core';
import { IDLE_TIMEOUT_MS } from '../../http/idle.ts';
import { guard, type Sites } from '../../http/sites.ts';
import { pathOf, queryOf } from '../../http/target.ts';
import type { GrpcServerOptions } from '../grpc/server-options.ts';
import { GrpcCode } from '../grpc/status.ts';
import { clusterVersionOf } from '../version.ts';
import { sendJson, serveJson } from './json-gateway.ts';
import { metricsText } from './metrics.ts';
import { answerProbe, readFails } from './probes.ts';
import { JSON_ROUTES } from './routes.ts';

const ETCD_ALARMS = { 'no-space': 'NOSPACE', corrupt: 'CORRUPT' } as const;
/** How long a socket may be inactive while a request is in flight. */
const INACTIVITY_TIMEOUT_MS = 120_000;
/** The total time limit for receiving a request's headers, even if they trickle in. */
const HEADERS_TIMEOUT_MS = 30_000;

interface Http1Options {
  readonly core: Core;
  readonly grpc: GrpcServerOptions;
  readonly sites: Sites;
  readonly isHealthy: () => boolean;
  readonly etcdVersion: string;
  /** The time limit for receiving a request's headers. Default: 30,000 ms. */
  readonly headersTimeoutMs?: number;
}

/** Serves HTTP/1.1 on connections that the port has already accepted. */
export class Http1Server {
  readonly #server: Server;
  /** The number of requests in flight on each connection. */
  readonly #sockets = new Map<Socket, number>();

  constructor(options: Http1Options) {
    const headersTimeout = options.headersTimeoutMs ?? HEADERS_TIMEOUT_MS;
    const limits = {
      maxHeaderSize: 16_384,
      headersTimeout,
      connectionsCheckingInterval: headersTimeout,
      requestTimeout: 0,
    };
    this.#server = createServer(limits, (request, response) => {
      this.#count(request.socket, 1);
      response.once('close', () => this.#count(request.socket, -1));
      const refused = (status: keyof typeof CODE_OF, reason: string): void => refuse(response, status, reason);
      if (!guard(options.sites, request, response, refused)) answer(options, request, response);
    });
    this.#server.timeout = INACTIVITY_TIMEOUT_MS;
    this.#server.keepAliveTimeout = IDLE_TIMEOUT_MS;
    // Node.js starts enforcing `headersTimeout` on this event, and this server never calls `listen`.
    this.#server.emit('listening');
  }

  #count(socket: Socket, change: 1 | -1): void {
    const active = this.#sockets.get(socket);
    if (active !== undefined) this.#sockets.set(socket, active + change);
  }

  /** Takes over a connection. `head` holds the bytes already read from it. */
  take(socket: Socket, head: Buffer): void {
    this.#sockets.set(socket, 0);
    socket.once('close', () => this.#sockets.delete(socket));
    this.#server.emit('connection', socket);
    socket.unshift(head);
  }

  get connectionCount(): number {
    return this.#sockets.size;
  }

  /** Closes the connections that have no request in flight. */
  closeIdle(): void {
    for (const [socket, active] of this.#sockets) if (active === 0) socket.destroy();
  }
  closeAll(): void {
    this.#server.close();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }
}

function answer(options: Http1Options, request: IncomingMessage, response: ServerResponse): void {
  const path = pathOf(request.url ?? '');
  const grpcPath = JSON_ROUTES.get(path.replace(/^\/v3(alpha|beta)\//, '/v3/'));
  const method = grpcPath === undefined ? undefined : options.grpc.methods.get(grpcPath);
  if (method === undefined) {
    plain(options, path, request, response);
  } else if (request.method === 'POST') {
    // Streams and lock waits can be idle for a long time, so disable the inactivity timeout.
    if (method.kind === 'stream' || method.waits) request.socket.setTimeout(0);
    serveJson(request, response, method, options.grpc);
  } else {
    refuseMethod(request, response, path, 'POST');
  }
}

function plain(options: Http1Options, path: string, request: IncomingMessage, response: ServerResponse): void {
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    if (/^\/(health|version|metrics|livez|readyz)$/.test(path)) refuseMethod(request, response, path, 'GET, HEAD');
    else refuse(response, 404, `${path} not found`);
    return;
  }
  switch (path) {
    case '/health':
      void answerHealth(options, queryOf(request.url ?? ''), response);
      return;
    case '/version':
      sendJson(response, 200, {
        etcdserver: options.etcdVersion,
        etcdcluster: clusterVersionOf(options.etcdVersion),
      });
      return;
    case '/metrics':
      response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' });
      response.end(metricsText(options.core, options.grpc, options.etcdVersion));
      return;
    default:
      if (answerProbe(options.core, request, response)) return;
      refuse(response, 404, `${path} not found: try /health, /livez, /readyz, /version, /metrics or /v3/…`);
  }
}

/**
 * Handles `/health`. As in etcd, an alarm fails the check unless it is excluded with `?exclude=NOSPACE` or `CORRUPT`.
 * `?serializable=true` checks only this member, so it does not need a leader.
 */
async function answerHealth(
  { core, isHealthy }: Http1Options,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  const excluded = query.getAll('exclude');
  const isLocal = query.get('serializable') === 'true';
  const raised = core.status.alarms.map(({ alarm }) => ETCD_ALARMS[alarm]);
  const alarm = raised.find((name) => !excluded.some((other) => other.trim().toUpperCase() === name));
  const reason =
    alarm !== undefined
      ? `ALARM ${alarm}`
      : !isLocal && core.status.raft.leader === undefined
        ? 'RAFT NO LEADER'
        : (isLocal || isHealthy()) && (await readFails(core, isLocal)) === undefined
          ? undefined
          : 'RANGE ERROR: this member cannot read at present';
  if (reason === undefined) sendJson(response, 200, { health: 'true' });
  else sendJson(response, 503, { health: 'false', reason });
}

/** The gRPC status code that grpc-gateway reports with each HTTP status. */
const CODE_OF = {
  400: GrpcCode.invalidArgument,
  403: GrpcCode.permissionDenied,
  404: GrpcCode.notFound,
  405: GrpcCode.unimplemented,
  501: GrpcCode.unimplemented,
} as const;

function refuseMethod(request: IncomingMessage, response: ServerResponse, path: string, allowed: string): void {
  response.setHeader('allow', allowed);
  refuse(response, 405, `${path} takes ${allowed.split(',', 1)[0]}, not ${request.method}`);
}

function refuse(response: ServerResponse, status: keyof typeof CODE_OF, message: string): void {
  sendJson(response, status, { error: message, message, code: CODE_OF[status] });
}
