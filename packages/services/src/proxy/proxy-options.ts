import { checkAbove, checkKnown, invalid, type Names, type StopOptions, shown } from '@quorate/engines/internal';
import { CONNECT_TIMEOUT_MS } from '../client/dialer.ts';
import { checkInteger, checkString } from '../options.ts';

/** Where a proxy listens, and its limits. Durations are in milliseconds. */
export interface ListenerOptions extends StopOptions {
  /** The port to listen on. 0 selects a free one. */
  readonly port: number;
  /** The address to listen on. Only a proxy with `to` authenticates its clients. Default `127.0.0.1`. */
  readonly host?: string | undefined;
  /** How long an instance may take to send its response headers, and how long an upload may stall. Default 60,000. */
  readonly timeoutMs?: number | undefined;
  /** How long an instance may take to accept a connection, before another is tried. Default 2,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** How long `close()` waits for open requests and connections. Default 5,000. */
  readonly closeTimeoutMs?: number | undefined;
  /** How much of a request body is kept for a retry. Larger bodies are forwarded, but only once. Default 65,536. */
  readonly replayLimitBytes?: number | undefined;
  /** The number of client connections beyond which new ones are closed. Default 10,000. */
  readonly maxConnections?: number | undefined;
  /** The size of the headers of one request or response. Default 65,536. */
  readonly headersMaxBytes?: number | undefined;
}

/** Options of `mesh.proxy()`. */
export interface ProxyOptions extends ListenerOptions {
  /** The service that receives everything. By default the `Host` header of each request names it. */
  readonly service?: string | undefined;
  /**
   * `http` forwards HTTP/1.1 and WebSocket. `tcp` forwards connections, and needs `service` or `to`. Default `http`.
   */
  readonly protocol?: 'http' | 'tcp' | undefined;
  /** Uses only instances that have this tag. */
  readonly tag?: string | undefined;
  /** The request header whose value is the `affinity` key. */
  readonly affinityHeader?: string | undefined;
  /** The request header whose value is the `tenant` for shuffle sharding. */
  readonly tenantHeader?: string | undefined;
  /**
   * The `host:port` of a local instance. The proxy then terminates mutual TLS in front of it, and forwards in plain
   * text. It needs `allow`, and the `tls` option of the mesh.
   */
  readonly to?: string | undefined;
  /** With `to`: the services that may call the instance. `*` admits every service that has a certificate. */
  readonly allow?: readonly string[] | undefined;
  /** With `to`: also admits anyone who connects without TLS. Set it only while TLS is being rolled out. */
  readonly allowPlaintext?: boolean | undefined;
}

/** A proxy that is listening. */
export interface RunningProxy extends AsyncDisposable {
  /** The address that it listens on. */
  readonly host: string;
  /** The port that it listens on. */
  readonly port: number;
  /** Stops accepting connections, and waits up to `closeTimeoutMs` for the open ones. Idempotent. */
  close(): Promise<void>;
}

export type ListenerSettings = {
  readonly [Name in Exclude<keyof ListenerOptions, 'signal'>]-?: NonNullable<ListenerOptions[Name]>;
};

export const LISTENER_OPTIONS: Names<ListenerOptions> = {
  port: true,
  host: true,
  timeoutMs: true,
  connectTimeoutMs: true,
  closeTimeoutMs: true,
  replayLimitBytes: true,
  maxConnections: true,
  headersMaxBytes: true,
  signal: true,
};

const OPTIONS: Names<ProxyOptions> = {
  ...LISTENER_OPTIONS,
  ...{ service: true, protocol: true, tag: true, affinityHeader: true, tenantHeader: true },
  ...{ to: true, allow: true, allowPlaintext: true },
};

/** Node.js runs a longer timer immediately. */
const TIMER_MAX_MS = 2 ** 31 - 1;
const HEADERS_LIMIT_MAX_BYTES = 16 * 1024 * 1024;
const ONLY_OUTBOUND = ['service', 'tag', 'affinityHeader', 'tenantHeader'] as const;

export function listenerSettings(options: ListenerOptions): ListenerSettings {
  const duration = (name: string, ms: number): number => Math.min(checkAbove(name, ms, 0), TIMER_MAX_MS);
  return {
    port: checkInteger('port', options.port, 0, 65_535),
    // An empty host would mean all interfaces.
    host: checkString('host', options.host) || '127.0.0.1',
    timeoutMs: duration('timeoutMs', options.timeoutMs ?? 60_000),
    connectTimeoutMs: duration('connectTimeoutMs', options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS),
    closeTimeoutMs: duration('closeTimeoutMs', options.closeTimeoutMs ?? 5000),
    replayLimitBytes: checkInteger('replayLimitBytes', options.replayLimitBytes ?? 65_536, 0),
    maxConnections: checkInteger('maxConnections', options.maxConnections ?? 10_000, 1),
    headersMaxBytes: checkInteger('headersMaxBytes', options.headersMaxBytes ?? 65_536, 1024, HEADERS_LIMIT_MAX_BYTES),
  };
}

export function checkProxyOptions(options: ProxyOptions): void {
  checkKnown('proxy', options, OPTIONS);
  const { protocol = 'http', service, affinityHeader, tenantHeader } = options;
  if (protocol !== 'http' && protocol !== 'tcp') throw invalid(`protocol must be http or tcp, not ${shown(protocol)}`);
  for (const name of ONLY_OUTBOUND) checkString(name, options[name]);
  if (checkString('to', options.to) !== undefined) return checkInboundOptions(options);
  if ((options.allow ?? options.allowPlaintext) !== undefined) throw invalid('allow and allowPlaintext need to');
  if (affinityHeader !== undefined && tenantHeader !== undefined)
    throw invalid('pass either affinityHeader or tenantHeader, not both');
  if (protocol === 'tcp' && service === undefined) throw invalid('a TCP proxy needs a service');
  if (protocol === 'tcp' && (affinityHeader ?? tenantHeader) !== undefined)
    throw invalid('a TCP proxy cannot read headers: remove affinityHeader and tenantHeader');
}

function checkInboundOptions(options: ProxyOptions): void {
  const { allow, allowPlaintext = false } = options;
  const misplaced = ONLY_OUTBOUND.find((name) => options[name] !== undefined);
  if (misplaced !== undefined) throw invalid(`pass either to or ${misplaced}, not both`);
  if (!Array.isArray(allow) || allow.length === 0)
    throw invalid(`allow must list the services that may call, such as ['web'], not ${shown(allow)}`);
  if (typeof allowPlaintext !== 'boolean')
    throw invalid(`allowPlaintext must be true or false, not ${shown(allowPlaintext)}`);
}
