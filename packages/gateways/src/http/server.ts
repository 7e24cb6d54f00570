/** A node's HTTP face: liveness, readiness, status and metrics, for people, probes and Prometheus. Reads only. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Audit, Core } from '@quorate/cluster/core';
import { ClientPlaces, type Log } from '@quorate/env';
import { type Credentials, hasDescriptorFor } from '@quorate/env/node';
import { answerProbe } from '../etcd/http1/probes.ts';
import { IDLE_TIMEOUT_MS, PROBED } from './idle.ts';
import { type LiveOptions, LivePages } from './live/live-pages.ts';
import { formatMetrics, type Metric } from './metrics.ts';
import { sayRarely } from './say-rarely.ts';
import { secure } from './secure.ts';
import { checkSites, guard, Sites } from './sites.ts';
import { coreMetrics, isAnnounced, measuredMetrics, nodeStatus } from './status.ts';
import { pathOf } from './target.ts';

export interface HttpGatewayOptions {
  readonly host: string;
  /** 0 lets the system choose. */
  readonly port: number;
  readonly log: Log;
  /** Further metric families, read anew for every scrape. */
  readonly metrics?: () => readonly Metric[];
  /** Whether more of the node is still to be started: it is not ready then. */
  readonly isStarting?: () => boolean;
  /** Why else the node is not ready. */
  readonly objections?: () => readonly string[];
  /** What else `/ready` says, without failing for it. */
  readonly warnings?: () => readonly string[];
  /** Origins and host names whose pages may use this port, besides its own. `*`: all. */
  readonly allowedSites?: readonly string[];
  /** Where etcd clients are told to connect: the node is ready once the members' list says so. */
  readonly clientUrl?: string | undefined;
  /** Pages that show the running cluster to people. Default: none. */
  readonly live?: LiveOptions | undefined;
  /** TLS is spoken, and clients have to show a certificate, except where they only ask how the node is. */
  readonly credentials?: Credentials | undefined;
  /** Nodes speak TLS with each other. Default false. */
  readonly hasSecurePeers?: boolean | undefined;
  /** Hears what the pages change, and who is not let in. */
  readonly audit?: Audit | undefined;
  /** Connections at the same time. Default 10,000. */
  readonly connectionsMax?: number | undefined;
}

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

const paths = ['/health', '/ready', '/status', '/metrics'];

/** Ready: knows a leader, holds a sound log, and has its data but for what is in flight. An alarm is said, but is none of the node's failings. */
function readiness(core: Core, { clientUrl, isStarting, objections, warnings: more }: HttpGatewayOptions): Page {
  const { raft, alarms, removed } = core.status;
  const reasons = [...(objections?.() ?? [])];
  if (isStarting?.() === true) reasons.push('it is still starting: shared data may be catching up');
  if (removed === true) reasons.push('this node was removed from the cluster');
  if (raft.leader === undefined) reasons.push('no leader is known');
  if (raft.damaged) reasons.push('the log is damaged and being repaired from peers');
  if (raft.leader !== undefined && core.isCurrent === false) reasons.push('catching up with the log');
  if (raft.leader !== undefined && !isAnnounced(core, clientUrl)) reasons.push('etcd clients are not told of it yet');
  const warnings = alarms.map(({ alarm, memberId }) => `alarm ${alarm} is raised by member ${memberId}`);
  warnings.push(...(more?.() ?? []));
  return json({ ready: reasons.length === 0, reasons, warnings }, reasons.length === 0 ? 200 : 503);
}

/** The node's own metrics come in any case. */
function metricsText(core: Core, { metrics, log }: HttpGatewayOptions): string {
  const own = [...coreMetrics(nodeStatus(core, process.pid)), ...measuredMetrics(core)];
  if (metrics === undefined) return formatMetrics(own);
  try {
    return formatMetrics([...own, ...metrics()]);
  } catch (error) {
    log.error('http: further metrics are left out', { error: String(error) });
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
      return json(nodeStatus(core, process.pid));
    case '/metrics':
      return { status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', body: metricsText(core, options) };
    default:
      return text(`nothing at ${path}: try ${paths.join(', ')}\n`, 404);
  }
}

const text = (body: string, status: number): Page => ({ status, type: 'text/plain; charset=utf-8', body });

function answer(request: IncomingMessage, response: ServerResponse, core: Core, options: HttpGatewayOptions): void {
  let shown: Page;
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    shown = text(`${request.method ?? 'this method'} is not served here: use GET\n`, 405);
  } else {
    // Where etcd's --listen-metrics-urls leads, and Kubernetes asks there.
    if (answerProbe(core, request, response)) return;
    shown = page(pathOf(request.url ?? '/'), core, options);
  }
  send(request, response, shown);
}

function send({ method }: IncomingMessage, response: ServerResponse, { status, type, body }: Page): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) });
  response.end(method === 'HEAD' ? undefined : body);
}

/** To what is not a request, or not a whole one. */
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

/** Rejects when the address cannot be bound, with an error that names it. */
export async function startHttpGateway(core: Core, options: HttpGatewayOptions): Promise<HttpGateway> {
  checkSites(options.allowedSites);
  const live = options.live === undefined ? undefined : new LivePages(core, options.live, options);
  let sites: Sites;
  const server = createServer(PROBED, (request, response) => {
    const refuse = (status: number, reason: string): void => send(request, response, text(`${reason}\n`, status));
    if (guard(sites, request, response, refuse)) return;
    if (live?.answer(pathOf(request.url ?? '/'), request, response) !== true) answer(request, response, core, options);
  });
  const places = new ClientPlaces(options.connectionsMax);
  const tell = sayRarely(options.log);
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
    tell(`http: clients are turned away, ${objection}`);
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
      await live?.[Symbol.asyncDispose]();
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
