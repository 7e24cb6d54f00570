/** A node's HTTP port: liveness, readiness, status, Prometheus metrics and, optionally, the dashboard. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Core } from '@quorate/cluster/core';
import { ConnectionLimiter, formatMetrics, type Log, type Metric } from '@quorate/env';
import { type Credentials, hasDescriptorFor } from '@quorate/env/node';
import { answerProbe } from '../etcd/http1/probes.ts';
import { healthMetrics, messagesOf, storesOf } from './health.ts';
import { IDLE_TIMEOUT_MS, TCP_KEEP_ALIVE } from './idle.ts';
import { rateLimitedWarning } from './rate-limited-warning.ts';
import { secure } from './secure.ts';
import { checkSites, guard, Sites } from './sites.ts';
import { coreMetrics, isAnnounced, measuredMetrics, nodeStatus } from './status.ts';
import { pathOf } from './target.ts';

/** Routes that are tried before the port's own. */
export interface HttpRoutes extends AsyncDisposable {
  /** Handles a request if it is for one of these routes. Returns false otherwise. */
  answer(path: string, request: IncomingMessage, response: ServerResponse): boolean;
}

/** Options of {@link startHttpGateway}. */
export interface HttpGatewayOptions {
  readonly host: string;
  /** The port to listen on, or 0 for any free port. */
  readonly port: number;
  readonly log: Log;
  /** Returns additional metric families. Called for every scrape. */
  readonly metrics?: () => readonly Metric[];
  /** Returns true while other parts of the node are starting, which makes `/ready` fail. */
  readonly isStarting?: () => boolean;
  /** Returns additional reasons for `/ready` to fail. */
  readonly objections?: () => readonly string[];
  /** Returns warnings that `/ready` lists without failing. */
  readonly warnings?: () => readonly string[];
  /** Other origins and host names whose web pages may call this port. `*` allows all. */
  readonly allowedSites?: readonly string[];
  /** The URL advertised to etcd clients. The node is not ready until the member list contains it. */
  readonly clientUrl?: string | undefined;
  /** Further routes, such as the dashboard's. They are disposed when the port closes. */
  readonly routes?: HttpRoutes | undefined;
  /** Enables TLS. Clients must present a certificate, except for health probes. */
  readonly credentials?: Credentials | undefined;
  /** With TLS, serves `/metrics` to clients that present no certificate. Default: false. */
  readonly publicMetrics?: boolean | undefined;
  /** The maximum number of concurrent connections. Default: 10,000. */
  readonly connectionsMax?: number | undefined;
}

/** A running HTTP port. `close` also closes its open connections. */
export interface HttpGateway {
  readonly address: { readonly host: string; readonly port: number };
  close(): Promise<void>;
}

interface Page {
  readonly status: number;
  readonly type: 'application/json' | 'text/plain; version=0.0.4; charset=utf-8' | 'text/plain; charset=utf-8';
  readonly body: string;
}

const json = (value: unknown, status = 200): Page => ({
  status,
  type: 'application/json',
  body: `${JSON.stringify(value, null, 2)}\n`,
});

const paths = ['/health', '/ready', '/status', '/metrics', '/safe-to-stop'];

/** Builds the response of `/ready`. Alarms are only warnings, because they affect the whole cluster. */
function readiness(core: Core, { clientUrl, isStarting, objections, warnings: more }: HttpGatewayOptions): Page {
  const stores = storesOf(core);
  const reasons = [...(objections?.() ?? []), ...messagesOf(stores, 'not-ready')];
  if (isStarting?.() === true) reasons.push('this node is still starting: its shared data may be catching up');
  if (core.status.raft.leader !== undefined && !isAnnounced(core, clientUrl))
    reasons.push('the etcd client URL is not in the member list yet');
  const warnings = [...messagesOf(stores, 'alarm', 'warning'), ...(more?.() ?? [])];
  return json({ ready: reasons.length === 0, reasons, warnings }, reasons.length === 0 ? 200 : 503);
}

/** Formats all metrics. If the additional ones fail, the node's own are still served. */
function metricsText(core: Core, { metrics, log }: HttpGatewayOptions): string {
  const own = [
    ...coreMetrics(nodeStatus(core, process.pid)),
    ...measuredMetrics(core),
    ...healthMetrics(storesOf(core)),
  ];
  if (metrics === undefined) return formatMetrics(own);
  try {
    return formatMetrics([...own, ...metrics()]);
  } catch (error) {
    log.error('http: additional metrics failed and were omitted', { error: String(error) });
    return formatMetrics(own);
  }
}

function page(path: string, core: Core, options: HttpGatewayOptions): Page {
  switch (path) {
    case '/health':
      return json({ health: 'true' });
    case '/ready':
      return readiness(core, options);
    case '/status':
      return json({ ...nodeStatus(core, process.pid), stores: storesOf(core) });
    case '/metrics':
      return { status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', body: metricsText(core, options) };
    default:
      return text(`${path} not found: try ${paths.join(', ')}\n`, 404);
  }
}

const text = (body: string, status: number): Page => ({ status, type: 'text/plain; charset=utf-8', body });

function answer(request: IncomingMessage, response: ServerResponse, core: Core, options: HttpGatewayOptions): void {
  let shown: Page;
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    shown = text(`${request.method ?? 'this method'} is not allowed: use GET\n`, 405);
  } else {
    // Also serve etcd's probe paths, because Kubernetes manifests for etcd probe its metrics port
    // (--listen-metrics-urls).
    if (answerProbe(core, request, response)) return;
    const path = pathOf(request.url ?? '/');
    if (path === '/safe-to-stop' && core.node !== undefined) {
      void core.node.stopAdvice().then((advice) => send(request, response, json(advice, advice.isSafe ? 200 : 503)));
      return;
    }
    shown = page(path, core, options);
  }
  send(request, response, shown);
}

function send({ method }: IncomingMessage, response: ServerResponse, { status, type, body }: Page): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) });
  response.end(method === 'HEAD' ? undefined : body);
}

/** Builds the raw HTTP response to a malformed or incomplete request. */
function refusal(error: NodeJS.ErrnoException): string {
  const status =
    error.code === 'HPE_HEADER_OVERFLOW'
      ? '431 Request Header Fields Too Large'
      : error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
        ? '408 Request Timeout'
        : '400 Bad Request';
  const body = `${error.message}: this port speaks HTTP/1.1; try GET ${paths.join(', ')}\n`;
  const head = `content-type: text/plain; charset=utf-8\r\ncontent-length: ${Buffer.byteLength(body)}`;
  return `HTTP/1.1 ${status}\r\nconnection: close\r\n${head}\r\n\r\n${body}`;
}

/** Starts a node's HTTP port. Rejects with an error that names the address if it cannot be bound. */
export async function startHttpGateway(core: Core, options: HttpGatewayOptions): Promise<HttpGateway> {
  checkSites(options.allowedSites);
  const { routes } = options;
  const publicPaths = options.publicMetrics === true ? ['/metrics'] : [];
  let sites: Sites;
  const server = createServer(TCP_KEEP_ALIVE, (request, response) => {
    const refuse = (status: number, reason: string): void => send(request, response, text(`${reason}\n`, status));
    if (guard(sites, request, response, refuse, publicPaths)) return;
    if (routes?.answer(pathOf(request.url ?? '/'), request, response) !== true)
      answer(request, response, core, options);
  });
  const places = new ConnectionLimiter(options.connectionsMax);
  const warn = rateLimitedWarning(options.log);
  const secured = options.credentials && secure(server, options.credentials);
  server.on('connection', (socket) => {
    const address = socket.remoteAddress ?? '';
    const objection = hasDescriptorFor('probe', socket)
      ? places.objectionTo(address)
      : 'there are too few file descriptors: raise the limit (ulimit -n)';
    if (objection === undefined) {
      places.take(address);
      socket.once('close', () => places.leave(address));
      return;
    }
    socket.destroy();
    warn(`http: refusing connections, ${objection}`);
  });
  server.requestTimeout = 10_000;
  server.keepAliveTimeout = IDLE_TIMEOUT_MS;
  server.on('clientError', (error, socket) => {
    options.log.debug('http: malformed request', { reason: error.message });
    if (socket.writable) socket.end(refusal(error));
  });
  await listen(server, options);
  const { address, port } = server.address() as AddressInfo;
  sites = new Sites(address, options.allowedSites);
  return {
    address: { host: options.host, port },
    close: async () => {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      server.closeAllConnections();
      secured?.[Symbol.dispose]();
      await routes?.[Symbol.asyncDispose]();
      await closed;
    },
  };
}

function listen(server: Server, { host, port }: HttpGatewayOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      const why = error.code === 'EADDRINUSE' ? 'the address is in use' : error.message;
      const refused = new Error(`cannot listen for HTTP on ${host}:${port}: ${why}`, { cause: error });
      reject(Object.assign(refused, { code: error.code }));
    });
    server.listen(port, host, () => resolve());
  });
}
