import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { memory } from '@quorate/engines/memory';
import { type ListenerOptions, type Mesh, type ProxyOptions, services } from '@quorate/services';
import { type CellRouterOptions, cellRouter } from '@quorate/services/cells';
import { Command, InvalidArgumentError, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { cellRouterOptionsOf, openEngineEventually, withCellOptions } from '../cells/proxy-mode.ts';
import { withEngineOptions } from '../features/engine-flags.ts';
import { engineUrlOf } from '../features/engine-or-cluster.ts';
import { type OpenEngine, openEngine, withoutSecrets } from '../features/engine-url.ts';
import { seconds, wholeNumber } from '../support/arguments.ts';
import { writeError } from '../support/output.ts';
import { onStopSignal } from '../support/stop-signals.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { print, withExamples } from '../support/with-client.ts';

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

interface ProxyFlags extends ClientTlsFlags, Pick<ProxyOptions, 'service' | 'tag' | 'affinityHeader' | 'tenantHeader'> {
  readonly listen: Endpoint;
  readonly metricsListen?: Endpoint;
  readonly tcp: boolean;
  readonly insecure: boolean;
  readonly prefix?: string;
  readonly zone?: string;
  readonly shardSize?: number;
  readonly retries?: number;
  readonly responseTimeout: number;
  readonly closeTimeout: number;
  readonly headersMaxBytes?: number;
  readonly serviceTls?: string;
  readonly to?: Endpoint;
  readonly allow?: string;
  readonly allowPlaintext: boolean;
}

const REGISTRY_TIMEOUT_MS = 5000;
const EXIT_MS = 1000;
const INTERRUPTED = 130;
const INBOUND_FLAGS = [
  ...['to', 'allow', 'allowPlaintext', 'serviceTls', 'listen', 'insecure', 'tcp'],
  ...['responseTimeout', 'closeTimeout', 'headersMaxBytes'],
];

export function proxyCommand(): Command {
  const command = new Command('proxy')
    .description('forward HTTP/1.1, WebSocket or TCP to the healthy instances of registered services')
    .addOption(
      new Option('--listen <host:port>', 'address to listen on; port 0 selects a free one')
        .argParser(endpoint)
        .default(endpoint('127.0.0.1:8080'), '127.0.0.1:8080'),
    )
    .option('--service <name>', 'forward everything to this service; by default the Host header names it')
    .option('--tcp', 'forward TCP connections instead of HTTP; needs --service or --to', false)
    .option('--tag <tag>', 'use only instances that have this tag')
    .option('--zone <zone>', 'prefer instances in this zone')
    .option('--affinity-header <name>', 'send requests with the same value of this header to the same instance')
    .option('--tenant-header <name>', 'confine each value of this header to a few instances (shuffle sharding)')
    .option('--shard-size <count>', 'instances per tenant (default: 2)', wholeNumber(1))
    .option('--retries <count>', 'retries of an idempotent request (default: 2)', wholeNumber(0))
    .option('--response-timeout <seconds>', 'time that an instance has for its response headers', seconds, 60)
    .option('--close-timeout <seconds>', 'time that open connections have at shutdown', seconds, 5)
    .option('--headers-max-bytes <count>', 'size of the headers of a message (default: 65536)', wholeNumber(1024))
    .option('--service-tls <directory>', 'use mutual TLS between services, with files from quorate certs --services')
    .option('--to <host:port>', 'terminate mutual TLS in front of the instance at this address', endpoint)
    .option('--allow <services>', 'with --to: comma-separated services that may call, or * for all')
    .option('--allow-plaintext', 'with --to: also admit anyone without TLS, while it is being rolled out', false)
    .option('--metrics-listen <host:port>', 'serve Prometheus metrics at /metrics on this address', endpoint)
    .option('--insecure', 'allow listening on addresses other than loopback; clients are not authenticated', false);
  withEngineOptions(withCellOptions(command), 'URL of the database that has the registry, instead of a cluster');
  withExamples(withTlsOptions(command, 'for the registry; for a cluster also '), [
    'quorate proxy --listen 127.0.0.1:8080 --service orders',
    'quorate proxy --engine postgres://app@db.example/shop',
    'quorate proxy --listen 127.0.0.1:6000 --service search --tcp',
    'quorate proxy --listen 0.0.0.0:8443 --to 127.0.0.1:3000 --allow web --service-tls service-certs/orders',
    'quorate proxy --cells --tenant-subdomain example.com --table-file cells.json',
  ]);
  return command.action(async (flags: ProxyFlags) => {
    const cells = cellRouterOptionsOf(command);
    checkFlags(flags);
    if (flags.to !== undefined) {
      checkInboundFlags(command);
      return runInbound(flags, flags.to).catch((error: unknown) => Promise.reject(explained(error)));
    }
    const url = engineUrlOf(command);
    const running = cells === undefined ? run(url, flags) : runCells(url, flags, cells);
    await running.catch((error: unknown) => Promise.reject(explained(error, url)));
  });
}

async function run(url: URL, flags: ProxyFlags): Promise<void> {
  const { prefix, zone, shardSize, retries, service, tag, affinityHeader, tenantHeader } = flags;
  const engine = await openEngine({
    url,
    prefix,
    timeoutMs: REGISTRY_TIMEOUT_MS,
    tlsFlags: flags,
    isLongRunning: true,
  });
  try {
    await using mesh = services(engine.shared, { zone, shardSize, retries, tls: serviceTlsOf(flags) });
    // With --service, starting the proxy already shows whether the registry can be read.
    if (service === undefined) await mesh.list();
    const proxy = await mesh.proxy({
      ...listenerOptionsOf(flags),
      ...{ service, tag, affinityHeader, tenantHeader },
      protocol: flags.tcp ? 'tcp' : 'http',
    });
    using _metrics = flags.metricsListen && (await serveMetrics(mesh, flags.metricsListen));
    const stopped = stopRequested();
    const target = service === undefined ? 'the service that the Host header names' : `service ${service}`;
    print(`forwarding ${flags.tcp ? 'tcp' : 'http'}://${shown(proxy)} to ${target}`);
    if (service !== undefined && (await mesh.instances(service)).length === 0)
      writeError(`quorate: service ${service} has no instances yet\n`);
    await stopped;
    print('stopping: waiting for open connections');
  } finally {
    disconnect(engine);
  }
}

async function runCells(url: URL, flags: ProxyFlags, options: CellRouterOptions): Promise<void> {
  const access = { url, prefix: flags.prefix, timeoutMs: REGISTRY_TIMEOUT_MS, tlsFlags: flags, isLongRunning: true };
  const engine = await openEngineEventually(access);
  try {
    await using router = await cellRouter(engine.shared, { ...options, tls: serviceTlsOf(flags) });
    const proxy = await router.listen(listenerOptionsOf(flags));
    using _metrics = flags.metricsListen && (await serveMetrics(router, flags.metricsListen));
    const stopped = stopRequested();
    print(`forwarding http://${shown(proxy)} to the cell of each tenant`);
    if (options.tableFile === undefined)
      writeError('quorate: without --table-file, this proxy cannot start while the control plane is down\n');
    await stopped;
    print('stopping: waiting for open connections');
  } finally {
    disconnect(engine);
  }
}

/** This mode needs no registry. */
async function runInbound(flags: ProxyFlags, to: Endpoint): Promise<void> {
  await using shared = memory();
  await using mesh = services(shared, { tls: serviceTlsOf(flags) });
  const allow = flags.allow!.split(',').map((name) => name.trim());
  const proxy = await mesh.proxy({
    ...listenerOptionsOf(flags),
    ...{ to: shown(to), allow, allowPlaintext: flags.allowPlaintext, protocol: flags.tcp ? 'tcp' : 'http' },
  });
  const stopped = stopRequested();
  print(`forwarding ${flags.tcp ? 'tls' : 'https'}://${shown(proxy)} to ${shown(to)} for ${allow.join(', ')}`);
  await stopped;
  print('stopping: waiting for open connections');
}

function listenerOptionsOf({ listen, responseTimeout, closeTimeout, headersMaxBytes }: ProxyFlags): ListenerOptions {
  return { ...listen, timeoutMs: responseTimeout * 1000, closeTimeoutMs: closeTimeout * 1000, headersMaxBytes };
}

const serviceTlsOf = ({ serviceTls: directory }: ProxyFlags) => (directory === undefined ? undefined : { directory });

function disconnect(engine: OpenEngine): void {
  void Promise.allSettled([engine.shared.close()]).then(() => Promise.allSettled([engine.close()]));
  // A client may wait forever to disconnect from an unresponsive server.
  setTimeout(() => process.exit(), EXIT_MS).unref();
}

/** Resolves at the first signal. A second one ends the process. */
function stopRequested(): Promise<void> {
  let isStopping = false;
  return new Promise((resolve) =>
    onStopSignal(['SIGINT', 'SIGTERM'], () => {
      if (isStopping) process.exit(INTERRUPTED);
      isStopping = true;
      resolve();
    }),
  );
}

async function serveMetrics(source: Pick<Mesh, 'metrics'>, { host, port }: Endpoint): Promise<Disposable> {
  const server = createServer(({ url = '' }, response) => {
    if (url.split('?')[0] !== '/metrics') response.writeHead(404).end('metrics are at /metrics\n');
    else response.writeHead(200, { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' }).end(source.metrics());
  });
  await once(server.listen(port, host), 'listening');
  print(`metrics at http://${shown({ host, port: (server.address() as AddressInfo).port })}/metrics`);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

function checkFlags(flags: ProxyFlags): void {
  const headers = [flags.affinityHeader, flags.tenantHeader].filter((name) => name !== undefined);
  const isInbound = flags.to !== undefined;
  if (isInbound && (flags.allow === undefined || flags.serviceTls === undefined))
    throw new SettingsError('--to needs --allow and --service-tls');
  if (!isInbound && (flags.allow !== undefined || flags.allowPlaintext))
    throw new SettingsError('--allow and --allow-plaintext need --to');
  if (flags.tcp && flags.service === undefined && !isInbound) throw new SettingsError('--tcp needs --service');
  if (flags.tcp && headers.length > 0) throw new SettingsError('--tcp cannot route by a header');
  if (headers.length > 1) throw new SettingsError('pass either --affinity-header or --tenant-header, not both');
  for (const each of [isInbound && !flags.allowPlaintext ? undefined : flags.listen, flags.metricsListen]) {
    if (each === undefined || flags.insecure || /^(localhost|::1|127(\.\d+){3})$/.test(each.host)) continue;
    throw new SettingsError(
      `${shown(each)} is not a loopback address, and the proxy does not authenticate its clients: pass --insecure to listen there`,
    );
  }
}

function checkInboundFlags(command: Command): void {
  const misplaced = command.options.find((option) => {
    const name = option.attributeName();
    return !INBOUND_FLAGS.includes(name) && command.getOptionValueSource(name) === 'cli';
  });
  if (misplaced !== undefined) throw new SettingsError(`${misplaced.long} cannot be combined with --to`);
}

function explained(error: unknown, url?: URL): unknown {
  if (!(error instanceof Error)) return error;
  if (url !== undefined) error.message = withoutSecrets(error.message, url);
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (syscall === 'listen') error.message += ': choose another address with --listen or --metrics-listen';
  return code === 'invalid-argument' ? new SettingsError(error.message) : error;
}

function endpoint(text: string): Endpoint {
  const [, ipv6, name, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(text) ?? [];
  if (port === undefined || Number(port) > 65_535) throw new InvalidArgumentError('expected host:port.');
  return { host: (ipv6 ?? name)!, port: Number(port) };
}

const shown = ({ host, port }: Endpoint): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;
