/** The Consul port: an HTTP server in front of `ConsulApi`. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Core } from '@quorate/cluster/core';
import type { Metric } from '@quorate/env';
import { type Address, ConnectionLimiter, FIRST_CLIENTS } from '@quorate/env';
import { type Credentials, callerOf, hasDescriptorFor } from '@quorate/env/node';
import type { DiscoveryEnv, RegistryView } from '../discovery/registry-view.ts';
import { IDLE_TIMEOUT_MS, TCP_KEEP_ALIVE } from '../http/idle.ts';
import { rateLimitedWarning } from '../http/rate-limited-warning.ts';
import { secure } from '../http/secure.ts';
import { checkSites, guard, Sites } from '../http/sites.ts';
import { pathOf, queryOf } from '../http/target.ts';
import { ConsulApi, type ConsulApiOptions } from './consul-api.ts';
import { type ApiRequest, type ApiResponse, text } from './exchange.ts';

/** Options of {@link startConsulGateway}. */
export interface ConsulGatewayOptions extends ConsulApiOptions {
  readonly host: string;
  /** The port to listen on, or 0 for any free port. */
  readonly port: number;
  /** Other origins and host names whose web pages may call this port. `*` allows all. */
  readonly allowedSites?: readonly string[] | undefined;
  /** Enables TLS. Clients must present a certificate unless the credentials have `anyClient` or `plainToo` set. */
  readonly credentials?: Credentials | undefined;
  /** The maximum number of concurrent connections. Default: 10,000. */
  readonly connectionsMax?: number | undefined;
}

/** A running Consul port. */
export interface ConsulGateway {
  readonly address: Address;
  /** The number of responses by status, and of waiting queries. */
  readonly metrics: readonly Metric[];
  /** Answers the blocking queries, waits up to one second for other requests, and closes all connections. */
  close(): Promise<void>;
}

/** Consul's limit for a value in its key-value store. */
const BODY_BYTES_MAX = 512 * 1024;
const REQUEST_TIMEOUT_MS = 10_000;
const CLOSE_GRACE_MS = 1000;
const NO_BODY = new Uint8Array(0);

/** Serves Consul's HTTP API for `core`. Rejects with an error that names the address if it cannot be bound. */
export async function startConsulGateway(
  env: DiscoveryEnv,
  core: Core,
  options: ConsulGatewayOptions,
): Promise<ConsulGateway> {
  const { host, port, registry } = options;
  checkSites(options.allowedSites);
  let sites: Sites;
  let api: ConsulApi;
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    if (guard(sites, request, response, (status, reason) => send(response, text(status, reason)))) return;
    const body = request.method === 'GET' ? NO_BODY : await bodyOf(request);
    if (body === undefined) {
      const refusal = text(413, `Request body too large, max size: ${BODY_BYTES_MAX} bytes`);
      return send(response, refusal);
    }
    const apiRequest = apiRequestOf(request, response, body);
    const reply = await api.handle(apiRequest);
    response.shouldKeepAlive &&= server.listening;
    send(response, reply, reply.index === undefined ? [] : readHeaders(core, registry, apiRequest.query, reply.index));
  };
  const server = createServer({ ...TCP_KEEP_ALIVE, requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    serve(request, response).catch(() => response.destroy());
  });
  server.keepAliveTimeout = IDLE_TIMEOUT_MS;
  const secured = options.credentials && secure(server, options.credentials);
  const limiter = new ConnectionLimiter(options.connectionsMax);
  const warn = rateLimitedWarning(env.log);
  server.on('connection', (socket) => {
    const address = socket.remoteAddress ?? '';
    const objection = hasDescriptorFor(limiter.taken < FIRST_CLIENTS ? 'first' : 'client', socket)
      ? limiter.objectionTo(address)
      : 'there are too few file descriptors: raise the limit (ulimit -n)';
    if (objection === undefined) {
      limiter.take(address);
      return void socket.once('close', () => limiter.leave(address));
    }
    socket.destroy();
    warn(`consul: refusing connections, ${objection}`);
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) => {
      secured?.[Symbol.dispose]();
      reject(new Error(`cannot listen for Consul's API on ${host}:${port}: ${cause.message}`, { cause }));
    });
    server.listen({ host, port, backlog: 4096 }, resolve);
  });
  const bound = server.address() as AddressInfo;
  sites = new Sites(bound.address, options.allowedSites);
  api = new ConsulApi(env, core, { waitersMax: options.connectionsMax, ...options });
  return {
    address: { host, port: bound.port },
    get metrics() {
      return api.metrics;
    },
    async close() {
      const closed = new Promise((resolve) => server.close(resolve));
      api[Symbol.dispose]();
      const timer = setTimeout(() => {
        server.closeAllConnections();
        secured?.[Symbol.dispose]();
      }, CLOSE_GRACE_MS);
      await closed;
      clearTimeout(timer);
      secured?.[Symbol.dispose]();
    },
  };
}

function apiRequestOf(request: IncomingMessage, response: ServerResponse, body: Uint8Array): ApiRequest {
  const { method = '', url = '/', headers, socket } = request;
  return {
    method,
    body,
    path: pathOf(url),
    query: queryOf(url),
    from: (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, ''),
    credentials: {
      token: headers['x-consul-token'] as string | undefined,
      authorization: headers.authorization,
      certificate: callerOf(socket)?.commonName,
    },
    onDisconnect: (listener) => (socket.destroyed ? listener() : void response.once('close', listener)),
  };
}

/** Resolves with undefined as soon as the body is too long. The rest of it is discarded. */
function bodyOf(request: IncomingMessage): Promise<Uint8Array | undefined> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    if (Number(request.headers['content-length']) > BODY_BYTES_MAX) return resolve(undefined);
    request.on('data', (chunk: Buffer) => {
      length += chunk.length;
      if (length > BODY_BYTES_MAX) resolve(undefined);
      else chunks.push(chunk);
    });
    request.on('end', () => resolve(Buffer.concat(chunks))).on('error', reject);
  });
}

/** Returns the headers of a read, as alternating names and values. */
function readHeaders(core: Core, registry: RegistryView, query: URLSearchParams, index: number): string[] {
  const consistency = query.has('stale') ? 'stale' : query.has('consistent') ? 'consistent' : 'leader';
  const lastContactMs = consistency === 'stale' ? Math.round(registry.freshness.ageMs) : 0;
  return [
    ...['X-Consul-Index', String(index), 'X-Consul-KnownLeader', String(core.status.raft.leader !== undefined)],
    ...['X-Consul-LastContact', String(lastContactMs), 'X-Consul-Effective-Consistency', consistency],
  ];
}

function send(response: ServerResponse, { status, type, body, headers }: ApiResponse, more: string[] = []): void {
  more.push('Content-Type', type, 'Content-Length', String(body.length));
  response.writeHead(status, headers === undefined ? more : more.concat(Object.entries(headers).flat()));
  response.end(body);
}
