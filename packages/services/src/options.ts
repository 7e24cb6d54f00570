/** The options of a mesh and of one request, with their defaults and validation. */
import {
  checkAbove,
  checkFrom,
  checkKnown,
  invalid,
  type Names,
  type StopOptions,
  shown,
} from '@quorate/engines/internal';

/** Options of {@link services}. Durations are in milliseconds. */
export interface ServicesOptions extends StopOptions {
  /** The availability zone of this process. Requests prefer it, and `register()` uses it as its default. */
  readonly zone?: string | undefined;
  /** The interval at which the registry is polled. Default 1,000. */
  readonly pollMs?: number | undefined;
  /**
   * How long instances that vanished without draining are used while the registry lists no usable one. An outage of
   * the registry restarts this period. Default 60,000.
   */
  readonly retainMs?: number | undefined;
  /** How often a request that may have reached an instance is repeated, if that is safe. Default 2. */
  readonly retries?: number | undefined;
  /** The retries allowed per request to a service, in addition to ten per second. Default 0.2. */
  readonly retryRatio?: number | undefined;
  /**
   * The period in which traffic to a new or readmitted instance rises to its full share. 0 disables it. Default 30,000.
   */
  readonly slowStartMs?: number | undefined;
  /** The number of consecutive connection failures or responses 502 to 504 that eject an instance. Default 5. */
  readonly ejectAfter?: number | undefined;
  /** The duration of a first ejection. The n-th in a row lasts n times as long, up to ten times. Default 30,000. */
  readonly ejectionMs?: number | undefined;
  /** How long requests are refused when all instances keep failing. 0 disables the circuit breaker. Default 5,000. */
  readonly circuitOpenMs?: number | undefined;
  /** The number of instances that serve the requests of one `tenant`. Default 2. */
  readonly shardSize?: number | undefined;
  /**
   * Enables mutual TLS for `fetch`, agents and proxies. They present this process's certificate, and accept only
   * instances that present the certificate of the service that was asked for. Default: plain text.
   */
  readonly tls?: ServiceTlsOptions | undefined;
}

/**
 * The certificate of a service, from `quorate certs --services`. Its common name is the name of the service. Changed
 * files are used within five seconds.
 */
export interface ServiceTlsOptions {
  /** A directory with `tls.crt`, `tls.key` and `ca.crt`. The other options override it. */
  readonly directory?: string | undefined;
  /** The certificate, as PEM text or as the path of a file. */
  readonly cert?: string | Uint8Array | undefined;
  /** Its private key. */
  readonly key?: string | Uint8Array | undefined;
  /** The authorities that issue the certificates of services. */
  readonly ca?: string | Uint8Array | undefined;
}

/** Selects the instances for one request. */
export interface RoutingOptions {
  /** Uses only instances that have this tag. */
  readonly tag?: string | undefined;
  /** Sends requests with the same key to the same instance for as long as it is healthy, by consistent hashing. */
  readonly affinity?: string | undefined;
  /** Confines the requests of this tenant to `shardSize` instances, by shuffle sharding. */
  readonly tenant?: string | undefined;
}

export type MeshSettings = {
  readonly [Name in Exclude<keyof ServicesOptions, 'tls' | 'signal'>]-?: NonNullable<ServicesOptions[Name]>;
};

const OPTIONS: Names<ServicesOptions> = {
  zone: true,
  pollMs: true,
  retainMs: true,
  retries: true,
  retryRatio: true,
  slowStartMs: true,
  ejectAfter: true,
  ejectionMs: true,
  circuitOpenMs: true,
  shardSize: true,
  tls: true,
  signal: true,
};

export const ROUTING_OPTIONS: Names<RoutingOptions> = { tag: true, affinity: true, tenant: true };

export function meshSettings(options: ServicesOptions = {}): MeshSettings {
  checkKnown('services', options, OPTIONS);
  return {
    zone: checkString('zone', options.zone) ?? '',
    pollMs: checkAbove('pollMs', options.pollMs ?? 1000, 0),
    retainMs: checkFrom('retainMs', options.retainMs ?? 60_000, 0),
    retries: checkInteger('retries', options.retries ?? 2, 0),
    retryRatio: checkFrom('retryRatio', options.retryRatio ?? 0.2, 0),
    slowStartMs: checkFrom('slowStartMs', options.slowStartMs ?? 30_000, 0),
    ejectAfter: checkInteger('ejectAfter', options.ejectAfter ?? 5, 1),
    ejectionMs: checkAbove('ejectionMs', options.ejectionMs ?? 30_000, 0),
    circuitOpenMs: checkFrom('circuitOpenMs', options.circuitOpenMs ?? 5000, 0),
    shardSize: checkInteger('shardSize', options.shardSize ?? 2, 1),
  };
}

export function checkTls(tls: ServiceTlsOptions | undefined): ServiceTlsOptions | undefined {
  if (tls === undefined) return undefined;
  if (typeof tls !== 'object' || tls === null) throw invalid('tls must be an object such as { directory }');
  checkKnown('tls', tls, { directory: true, cert: true, key: true, ca: true });
  const { directory, cert, key, ca } = tls;
  if (checkString('tls.directory', directory) === undefined && [cert, key, ca].includes(undefined))
    throw invalid('tls needs a directory, or cert, key and ca');
  return { directory, cert, key, ca };
}

export function checkRouting({ tag, affinity, tenant }: RoutingOptions): void {
  checkString('tag', tag);
  checkString('affinity', affinity);
  checkString('tenant', tenant);
  if (affinity !== undefined && tenant !== undefined) throw invalid('pass either affinity or tenant, not both');
}

export function checkString(what: string, value: string | undefined): string | undefined {
  if (value !== undefined && typeof value !== 'string') throw invalid(`${what} must be a string, not ${shown(value)}`);
  return value;
}

export function checkInteger(what: string, value: number, min: number, max?: number): number {
  if (Number.isSafeInteger(value) && value >= min && value <= (max ?? value)) return value;
  const range = max === undefined ? `>= ${min}` : `from ${min} to ${max}`;
  throw invalid(`${what} must be an integer ${range}, not ${shown(value)}`);
}
