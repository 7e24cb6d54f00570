/** The node settings and listeners that correspond to a set of etcd flags. */
import { formatAddress, isLoopback } from '@quorate/cluster/client';
import type { TlsOptions } from '@quorate/env/node';
import type { Listeners } from 'quorate/internal/config/listeners';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { StartNodeSettings } from 'quorate/internal/node/start-node';
import type { ParsedFlags } from './parsed-flags.ts';
import { type ListenUrl, textOf, urlOf, urlsOf } from './urls.ts';

export interface Translated {
  readonly settings: StartNodeSettings;
  readonly listeners: Listeners;
}

const PEERS: ListenUrl = { host: '127.0.0.1', port: 2380, isSecure: false };
const CLIENTS: ListenUrl = { ...PEERS, port: 2379 };
/** Fixed limits, equal to etcd's defaults. They cannot be raised. */
const BOUNDS = { 'max-txn-ops': 128, 'max-request-bytes': 1.5 * 1024 * 1024 } as const;
/** The minimum progress notification interval, as in etcd. */
const PROGRESS_MIN_MS = 100;
const LOG_LEVELS: Readonly<Record<string, StartNodeSettings['logLevel']>> = {
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  error: 'error',
  dpanic: 'error',
  panic: 'error',
  fatal: 'error',
};

/** Translates etcd flags. Throws a `SettingsError` that names any invalid flag. */
export function translate(given: ParsedFlags): Translated {
  for (const [name, most] of Object.entries(BOUNDS)) {
    if ((given.number(name) ?? 0) > most) throw given.invalid(name, `at most ${most}`);
  }
  const name = given.text('name') ?? 'default';
  const peers = urlsOf(given, 'listen-peer-urls') ?? [PEERS];
  const [peer] = peers as [ListenUrl];
  if (peers.length > 1) throw given.invalid('listen-peer-urls', 'one URL, because a member has a single peer address');
  const logLevel = given.isOn('debug') ? 'debug' : LOG_LEVELS[given.text('log-level') ?? 'info'];
  if (logLevel === undefined) throw given.invalid('log-level', `one of ${Object.keys(LOG_LEVELS).join(', ')}`);
  const numbers = {
    snapshotEntries: given.number('snapshot-count') || undefined,
    heartbeatIntervalMs: given.number('heartbeat-interval'),
    electionTimeoutMs: given.number('election-timeout'),
    quotaBytes: quotaOf(given),
  };
  return {
    settings: {
      name,
      dataDir: given.text('data-dir') ?? `${name}.etcd`,
      host: peer.host,
      port: peer.port,
      ...clusterOf(given, name, peer),
      clusterToken: given.text('initial-cluster-token') ?? 'etcd-cluster',
      ...peerTlsOf(given, peer),
      ...(given.text('cors') !== undefined && { allowedSites: given.text('cors')!.split(',') }),
      ...Object.fromEntries(Object.entries(numbers).filter(([, value]) => value !== undefined)),
      ...historyOf(given),
      logLevel,
      logFormat: isLogJson(given) ? 'json' : 'pretty',
    },
    listeners: listenersOf(given),
  };
}

function isLogJson(given: ParsedFlags): boolean {
  const format = given.text('log-format');
  return format === undefined ? given.text('logger') === 'zap' : format === 'json';
}

function minVersionOf(given: ParsedFlags): '1.2' | '1.3' {
  const version = given.text('tls-min-version') ?? 'TLS1.2';
  if (version !== 'TLS1.2' && version !== 'TLS1.3') throw given.invalid('tls-min-version', 'TLS1.2 or TLS1.3');
  return version === 'TLS1.2' ? '1.2' : '1.3';
}

/**
 * Kubernetes sets this flag, so that watches on rarely changing keys do not fall behind compaction. 0 means the
 * default.
 */
function progressIntervalMsOf(given: ParsedFlags): number | undefined {
  const name = 'watch-progress-notify-interval';
  const intervalMs = given.durationMs(name) ?? given.durationMs(`experimental-${name}`);
  return intervalMs ? Math.max(intervalMs, PROGRESS_MIN_MS) : undefined;
}

/** As in etcd, 0 means the default quota and a negative value means no limit. */
function quotaOf(given: ParsedFlags): number | undefined {
  const quota = given.number('quota-backend-bytes') ?? 0;
  return quota === 0 ? undefined : quota < 0 ? Number.MAX_SAFE_INTEGER : quota;
}

function clusterOf(given: ParsedFlags, name: string, peer: ListenUrl): Partial<StartNodeSettings> {
  const [advertised = peer] = urlsOf(given, 'initial-advertise-peer-urls') ?? [];
  const members = new Map([[name, formatAddress(advertised)]]);
  const listed = given.text('initial-cluster')?.split(',') ?? [];
  const listedNames = listed.map((entry) => {
    const equals = entry.indexOf('=');
    const member = entry.slice(0, equals).trim();
    if (equals < 1) throw given.invalid('initial-cluster', 'name=http://host:2380,…');
    const url = urlOf(given, 'initial-cluster', entry.slice(equals + 1).trim());
    members.set(member, formatAddress(url));
    return member;
  });
  if (listed.length > 0 && !listedNames.includes(name))
    throw given.invalid('initial-cluster', `an entry for this node, ${name}`);
  const state = given.text('initial-cluster-state') ?? 'new';
  if (state !== 'new' && state !== 'existing') throw given.invalid('initial-cluster-state', 'new or existing');
  const others = [...members].filter(([member]) => member !== name).map(([, address]) => address);
  if (state === 'existing' && others.length > 0) return { join: others, advertise: members.get(name)! };
  return { initialCluster: Object.fromEntries(members) };
}

/** An explicit http:// URL is taken as consent to unencrypted traffic. */
function peerTlsOf(given: ParsedFlags, { host, isSecure }: ListenUrl): Partial<StartNodeSettings> {
  if (!isSecure) return { insecure: !isLoopback(host) };
  const tls = {
    tlsCert: given.text('peer-cert-file'),
    tlsKey: given.text('peer-key-file'),
    tlsCa: given.text('peer-trusted-ca-file'),
  };
  if (tls.tlsCert === undefined || tls.tlsKey === undefined)
    throw new SettingsError('--listen-peer-urls uses https: also pass --peer-cert-file and --peer-key-file');
  const names = ['peer-cert-allowed-cn', 'peer-cert-allowed-hostname'].flatMap(
    (name) => given.text(name)?.split(',') ?? [],
  );
  const anyClient = tls.tlsCa === undefined && !given.isOn('peer-client-cert-auth');
  return { ...tls, tlsNames: names, tlsAnyClient: anyClient, tlsMinVersion: minVersionOf(given) };
}

/** etcd keeps all history by default, and reads a bare number as hours. */
function historyOf(given: ParsedFlags): Partial<StartNodeSettings> {
  const mode = given.text('auto-compaction-mode') ?? 'periodic';
  if (mode !== 'periodic' && mode !== 'revision') throw given.invalid('auto-compaction-mode', 'periodic or revision');
  const retention = given.text('auto-compaction-retention') ?? '0';
  const isHours = mode === 'periodic' && /^[1-9]\d*$/.test(retention);
  return { autoCompactionMode: mode, autoCompactionRetention: isHours ? `${retention}h` : retention };
}

function listenersOf(given: ParsedFlags): Listeners {
  const forGrpc = urlsOf(given, 'listen-client-urls') ?? [CLIENTS];
  const clients = [...forGrpc, ...(urlsOf(given, 'listen-client-http-urls') ?? [])];
  const advertised = urlsOf(given, 'advertise-client-urls') ?? forGrpc;
  const metrics = urlsOf(given, 'listen-metrics-urls')?.[0];
  return {
    etcd: clients.map(({ host, port, isSecure }) => ({ host, port, isSecure })),
    tls: [...clients, metrics].some((listener) => listener?.isSecure === true) ? clientTlsOf(given) : undefined,
    clientUrls: advertised.map(textOf),
    progressIntervalMs: progressIntervalMsOf(given),
    http: metrics,
  };
}

function clientTlsOf(given: ParsedFlags): TlsOptions {
  const [cert, key, ca] = ['cert-file', 'key-file', 'trusted-ca-file'].map((name) => given.text(name));
  if (cert === undefined || key === undefined)
    throw new SettingsError('a client or metrics URL uses https: also pass --cert-file and --key-file');
  if (ca === undefined && given.isOn('client-cert-auth'))
    throw new SettingsError('--client-cert-auth needs --trusted-ca-file, with the CA of the client certificates');
  return { cert, key, ca, anyClient: ca === undefined, ...(minVersionOf(given) === '1.3' && { minVersion: '1.3' }) };
}
