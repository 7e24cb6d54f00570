/**
 * Defines and validates a node's settings. In order of precedence, each comes from a flag, an environment variable, the
 * configuration file or its default.
 */

import { readFileSync } from 'node:fs';
import { isLoopback } from '@quorate/cluster/client';
import { hintFor, objectionToNames } from '@quorate/patterns/base';
import { COMPACTION_MODES, type CompactionMode, historyLimits } from './auto-compaction.ts';
import { decodeJsonFile, type LenientJson, LenientJsonError, parseLenientJson } from './lenient-json.ts';
import { type Kind, parseSetting, shown } from './setting-values.ts';
import { SettingsError } from './settings-error.ts';
import { type TlsSettings, tlsOptionsOf } from './tls-settings.ts';

export { isAddress } from './setting-values.ts';

/** Default prefixes of the Redis keys that are stored in the Raft cluster. */
export const CONSISTENT_PREFIXES: readonly string[] = ['consistent:'];

/** The settings of a node, for `startNode()` and `quorate serve`. */
export interface NodeSettings extends TlsSettings {
  /** Name of the node, unique within the cluster. The member ID is derived from it and the cluster. Required. */
  readonly name: string;
  /** Directory for the node's data. Each node needs its own. Required. */
  readonly dataDir: string;
  /**
   * Address that all ports listen on. Anything but a loopback address needs TLS or `insecure`. Default: `127.0.0.1`.
   */
  readonly host: string;
  /** Port of the native protocol, used by peers and clients. Default: 7410. */
  readonly port: number;
  /** HTTP port for health checks, status, metrics and the dashboard. Default: 7411 for `quorate serve`. */
  readonly httpPort: number;
  /** Port of the etcd v3 API. Default: 7412 for `quorate serve`. */
  readonly etcdPort: number;
  /** TCP and UDP port on which nodes replicate shared data. Default: none, which disables shared data on this node. */
  readonly dataPort: number | undefined;
  /** Data addresses (`host:port`) of some other nodes, used to find the rest. Default: none. */
  readonly dataSeeds: readonly string[];
  /**
   * Secret keys from `quorate data-key` that authenticate nodes and encrypt traffic on the data port. They must be the
   * same on all nodes. The first key encrypts, and all are accepted. Default: none.
   */
  readonly dataKey: readonly string[];
  /** File with data keys, one per line. Default: `data.key` in the `tls` directory, if it exists. */
  readonly dataKeyFile: string | undefined;
  /**
   * How long a process may be unreachable before its partitions are reassigned, in milliseconds. Applies to stores with
   * `replicas`. Default: 60,000.
   */
  readonly replaceMs: number;
  /**
   * How long partitions stay unavailable without their data before its loss is accepted automatically, in milliseconds.
   * Applies to stores with `replicas`. Default: never.
   */
  readonly acceptLossAfterMs: number | undefined;
  /** How long `stop()` may spend handing shared data to the remaining processes, in milliseconds. Default: 20,000. */
  readonly handoffTimeoutMs: number;
  /** Port of the Redis protocol. Requires `dataPort`. Default: none. */
  readonly redisPort: number | undefined;
  /**
   * Prefixes of the Redis keys that are stored in the Raft cluster, which makes updates to them atomic across nodes.
   * Must be the same on all nodes. Default: `['consistent:']`.
   */
  readonly redisConsistent: readonly string[];
  /** Port of KV Connect, the protocol of Deno KV, for the transactional key-value store. Default: none. */
  readonly kvPort?: number | undefined;
  /** Port of Consul's HTTP API. Nodes that have one also run the health checks. Default: none. */
  readonly consulPort?: number | undefined;
  /** UDP and TCP port that serves the registry over DNS. It is never encrypted. Default: none. */
  readonly dnsPort?: number | undefined;
  /**
   * While authentication is enabled, DNS queries get the read permissions of this user. Default: none, which refuses
   * them.
   */
  readonly dnsUser?: string | undefined;
  /** Name of the datacenter in Consul's API and in DNS. Must be the same on all nodes. Default: `dc1`. */
  readonly datacenter?: string;
  /**
   * Networks that health checks may probe, such as `10.0.0.0/8`. Must be the same on all nodes. Default: loopback if
   * `host` is a loopback address, and otherwise none.
   */
  readonly healthCheckNetworks?: readonly string[];
  /**
   * The initial members, as a map from name to native `host:port`. Must be the same on all of them, and must include
   * this node. Required unless `join` is set.
   */
  readonly initialCluster: Readonly<Record<string, string>>;
  /** Distinguishes clusters that have the same members. Default: `quorate`. */
  readonly clusterToken: string;
  /** Native addresses of an existing cluster to join. If set, `initialCluster` is ignored. Default: none. */
  readonly join: readonly string[];
  /** The `host:port` that other nodes should connect to. Default: derived from `host` and `port`. */
  readonly advertise: string | undefined;
  /** Allows unencrypted connections on a non-loopback address, also alongside TLS. Default: false. */
  readonly insecure: boolean;
  /** With TLS, serves `/metrics` to clients without a certificate, such as Prometheus. Default: false. */
  readonly publicMetrics?: boolean;
  /** Other origins and host names whose web pages may call the HTTP ports. `*` allows all. Default: none. */
  readonly allowedSites: readonly string[];
  /**
   * The etcd version reported to clients, some of which enable features by version. Default: 3.5.33.
   */
  readonly etcdVersion: string | undefined;
  /** Minimum time without a heartbeat before a follower starts an election, in milliseconds. Default: 300. */
  readonly electionTimeoutMs: number;
  /** Interval between heartbeats in milliseconds, at most half of `electionTimeoutMs`. Default: 60. */
  readonly heartbeatIntervalMs: number;
  /**
   * How the leader confirms a linearizable read. `index` asks a majority each time. `lease` relies on a leader lease,
   * which is faster but assumes bounded clock drift. Default: `index`.
   */
  readonly reads: 'index' | 'lease';
  /** Number of log entries between snapshots. Default: 50,000. */
  readonly snapshotEntries: number;
  /** Storage quota for keys, values and their metadata, in bytes. Writes are rejected above it. Default: 2 GiB. */
  readonly quotaBytes: number;
  /**
   * Where the transactional key-value store keeps its keys: in `memory`, or on disk in `lmdb`, which must then be
   * installed. Both are durable. Default: `memory`.
   */
  readonly kvStorage: 'memory' | 'lmdb';
  /** Number of replicas of each range of that store. Default: 3. */
  readonly kvReplicas: number;
  /** Size at which a range is split, in bytes. Default: 64 MiB. */
  readonly kvRangeBytes: number;
  /** Size of this node's ranges above which it refuses values, in bytes. Default: 1 GiB in memory, none on `lmdb`. */
  readonly kvQuotaBytes: number | undefined;
  /**
   * The shared-memory file of a ClockBound daemon. If it is set when the store is first used, the cluster uses commit
   * wait instead of the timestamp oracle, and every node needs it from then on.
   */
  readonly kvClockBound: string | undefined;
  /** Maximum number of client connections per port. Default: 10,000. */
  readonly connectionsMax: number;
  /** Whether history is compacted by age (`periodic`) or by number of revisions (`revision`). Default: `periodic`. */
  readonly autoCompactionMode: CompactionMode;
  /**
   * How much history to keep. In `periodic` mode, a duration such as `1h` or `30m`, where a bare number means hours. In
   * `revision` mode, a number of revisions. `0` keeps everything that fits in the quota. Default: `1h`, or 100,000
   * revisions.
   */
  readonly autoCompactionRetention: string | undefined;
  /** File for the audit log, with one JSON object per change. `-` means standard output. Default: none. */
  readonly auditLog: string | undefined;
  /** Minimum level of log messages. Default: `info`, or `warn` with `core: false`. */
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  /** Format of log messages. Default: `pretty`. */
  readonly logFormat: 'pretty' | 'json';
}

interface Setting {
  readonly kind: Kind;
  readonly help: string;
  /** The default. If it is undefined, the setting is required unless `optional` is set. */
  readonly fallback: NodeSettings[keyof NodeSettings] | undefined;
  readonly optional?: boolean;
  /** A secret has no flag, because all users of the machine can read the command line. */
  readonly isSecret?: boolean;
}

export const settingTable: { readonly [K in keyof NodeSettings]-?: Setting } = {
  name: { kind: 'text', help: 'name of this node, unique within the cluster', fallback: undefined },
  dataDir: { kind: 'path', help: 'directory for the data of this node', fallback: undefined },
  host: { kind: 'text', help: 'address to listen on', fallback: '127.0.0.1' },
  port: { kind: 'port', help: 'port of the native protocol, for peers and clients', fallback: 7410 },
  httpPort: { kind: 'port', help: 'port for health checks, status, metrics and the dashboard', fallback: 7411 },
  etcdPort: { kind: 'port', help: 'port of the etcd v3 API', fallback: 7412 },
  dataPort: {
    kind: 'port',
    help: 'TCP and UDP port for shared data; without it, this node does not share data',
    fallback: undefined,
    optional: true,
  },
  dataSeeds: { kind: 'list', help: 'data addresses of some other nodes: host:port,…', fallback: [] },
  dataKey: { kind: 'names', help: 'keys that encrypt traffic on the data port: key,…', fallback: [], isSecret: true },
  dataKeyFile: {
    kind: 'path',
    help: 'file with the keys that encrypt traffic on the data port, the same on all nodes (see quorate data-key)',
    fallback: undefined,
    optional: true,
  },
  replaceMs: {
    kind: 'count',
    help: 'milliseconds that a process may be unreachable before its partitions are reassigned',
    fallback: 60_000,
  },
  acceptLossAfterMs: {
    kind: 'count',
    help: 'milliseconds after which partitions continue without unavailable data; by default they wait for an operator',
    fallback: undefined,
    optional: true,
  },
  handoffTimeoutMs: {
    kind: 'count',
    help: 'milliseconds that a stopping node may spend handing its shared data to the others',
    fallback: 20_000,
  },
  redisPort: {
    kind: 'port',
    help: 'port of the Redis protocol; requires the data port',
    fallback: undefined,
    optional: true,
  },
  redisConsistent: {
    kind: 'names',
    help: 'prefixes of Redis keys that are strongly consistent, as locks need: prefix,…',
    fallback: CONSISTENT_PREFIXES,
  },
  kvPort: {
    kind: 'port',
    help: 'port of KV Connect, the protocol of Deno KV',
    fallback: undefined,
    optional: true,
  },
  consulPort: {
    kind: 'port',
    help: "port of Consul's HTTP API; nodes that have one also run the health checks",
    fallback: undefined,
    optional: true,
  },
  dnsPort: {
    kind: 'port',
    help: 'UDP and TCP port that serves the registry over DNS, without encryption',
    fallback: undefined,
    optional: true,
  },
  dnsUser: {
    kind: 'text',
    help: 'user whose read permissions apply to DNS queries; without one, they are refused while authentication is enabled',
    fallback: undefined,
    optional: true,
  },
  datacenter: { kind: 'label', help: "name of the datacenter in Consul's API and in DNS", fallback: 'dc1' },
  healthCheckNetworks: {
    kind: 'networks',
    help: 'networks that health checks may probe: 10.0.0.0/8,… (default: loopback if the node listens there, otherwise none)',
    fallback: [],
  },
  initialCluster: { kind: 'cluster', help: 'initial members of a new cluster: name=host:port,…', fallback: {} },
  clusterToken: { kind: 'exact', help: 'distinguishes clusters that have the same members', fallback: 'quorate' },
  join: { kind: 'list', help: 'native addresses of an existing cluster to join: host:port,…', fallback: [] },
  advertise: {
    kind: 'text',
    help: 'host:port that other nodes should connect to',
    fallback: undefined,
    optional: true,
  },
  insecure: {
    kind: 'flag',
    help: 'allow unencrypted connections from other machines, also alongside TLS',
    fallback: false,
  },
  tls: {
    kind: 'path',
    help: 'directory with tls.crt, tls.key and ca.crt; enables mutual TLS for peers and clients (see quorate certs)',
    fallback: undefined,
    optional: true,
  },
  tlsCert: { kind: 'path', help: 'certificate file, instead of tls.crt', fallback: undefined, optional: true },
  tlsKey: { kind: 'path', help: 'private key file, instead of tls.key', fallback: undefined, optional: true },
  tlsCa: {
    kind: 'path',
    help: 'file of trusted CA certificates, instead of ca.crt',
    fallback: undefined,
    optional: true,
  },
  tlsNames: {
    kind: 'names',
    help: 'names to accept in the certificates of other nodes, if they differ from their addresses: name,…',
    fallback: [],
  },
  tlsMinVersion: { kind: ['1.2', '1.3'], help: 'minimum TLS version', fallback: '1.2' },
  tlsAnyClient: { kind: 'flag', help: 'accept clients that present no certificate', fallback: false },
  publicMetrics: {
    kind: 'flag',
    help: 'with TLS, serve /metrics to clients that present no certificate',
    fallback: false,
  },
  allowedSites: {
    kind: 'sites',
    help: 'other sites whose web pages may call the HTTP ports: https://app.example,app.example,… or * for all',
    fallback: [],
  },
  etcdVersion: {
    kind: 'version',
    help: 'etcd version reported to clients, 3.4.0 or later (default 3.5.33)',
    fallback: undefined,
    optional: true,
  },
  electionTimeoutMs: {
    kind: 'count',
    help: 'minimum time without a heartbeat before a follower starts an election, in milliseconds',
    fallback: 300,
  },
  heartbeatIntervalMs: {
    kind: 'count',
    help: 'interval between the heartbeats of the leader, in milliseconds',
    fallback: 60,
  },
  reads: {
    kind: ['index', 'lease'],
    help: 'how linearizable reads are confirmed: by a round trip to a majority (index) or by a leader lease',
    fallback: 'index',
  },
  snapshotEntries: { kind: 'count', help: 'number of log entries between snapshots', fallback: 50_000 },
  quotaBytes: { kind: 'bytes', help: 'storage quota, above which writes are rejected', fallback: 2 * 1024 ** 3 },
  kvStorage: {
    kind: ['memory', 'lmdb'],
    help: 'where the transactional key-value store keeps its keys; lmdb must be installed',
    fallback: 'memory',
  },
  kvReplicas: { kind: 'count', help: 'number of replicas of each range of that store', fallback: 3 },
  kvRangeBytes: { kind: 'bytes', help: 'size at which a range is split', fallback: 64 * 1024 ** 2 },
  kvQuotaBytes: {
    kind: 'bytes',
    help: "size of this node's ranges above which it refuses values (default 1GiB in memory, none on lmdb)",
    fallback: undefined,
    optional: true,
  },
  kvClockBound: {
    kind: 'path',
    help: 'file of a ClockBound daemon, to use commit wait instead of the timestamp oracle',
    fallback: undefined,
    optional: true,
  },
  connectionsMax: { kind: 'count', help: 'maximum number of client connections per port', fallback: 10_000 },
  autoCompactionMode: {
    kind: COMPACTION_MODES,
    help: 'compact history by age (periodic) or by number of revisions',
    fallback: 'periodic',
  },
  autoCompactionRetention: {
    kind: 'retention',
    help: 'history to keep: a duration such as 1h, or a number of revisions; 0 keeps all that fits in the quota (default 1h, or 100000 revisions)',
    fallback: undefined,
    optional: true,
  },
  auditLog: {
    kind: 'path',
    help: 'file for the audit log, with one JSON object per change; - for standard output',
    fallback: undefined,
    optional: true,
  },
  logLevel: { kind: ['debug', 'info', 'warn', 'error'], help: 'minimum level of log messages', fallback: 'info' },
  logFormat: { kind: ['pretty', 'json'], help: 'format of log messages', fallback: 'pretty' },
};

export const settingKeys: readonly (keyof NodeSettings)[] = Object.keys(settingTable) as (keyof NodeSettings)[];

/** The settings that are ports. */
export const portKeys: readonly (keyof NodeSettings)[] = settingKeys.filter((key) => settingTable[key].kind === 'port');

/** `electionTimeoutMs` → `election-timeout-ms`. */
export const flagName = (key: string): string => key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
/** `electionTimeoutMs` → `QUORATE_ELECTION_TIMEOUT_MS`. */
export const variableName = (key: string): string => `QUORATE_${flagName(key).replaceAll('-', '_').toUpperCase()}`;

export interface SettingSources {
  /** Parsed command-line flags, keyed by setting name. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file?: string | undefined;
}

/**
 * Validates settings passed as an object, and applies defaults. Throws a `SettingsError` that names the invalid,
 * unknown or missing setting.
 */
export function settingsOf(given: Readonly<Record<string, unknown>>): NodeSettings {
  const present = Object.keys(given).filter((key) => given[key] !== undefined);
  const unknown = objectionToNames(present, settingKeys);
  if (unknown !== undefined) throw new SettingsError(unknown);
  const merged: Record<string, unknown> = {};
  for (const key of settingKeys) {
    const value = given[key];
    if (value === undefined && isRequired(key)) throw new SettingsError(`${key} is missing: ${settingTable[key].help}`);
    merged[key] = value === undefined ? settingTable[key].fallback : parseSetting(settingTable[key].kind, value, key);
  }
  return checkTogether(merged as unknown as NodeSettings, '`insecure: true`');
}

function isRequired(key: keyof NodeSettings): boolean {
  const { fallback, optional } = settingTable[key];
  return fallback === undefined && optional !== true;
}

/** Merges and validates all sources. Throws a `SettingsError` that names the invalid setting and its source. */
export function loadSettings(sources: SettingSources): NodeSettings {
  const file = sources.file === undefined ? NO_FILE : readSettingsFile(sources.file);
  const merged: Record<string, unknown> = {};
  for (const key of settingKeys) {
    const variable = variableOf(key, sources.environment);
    const [value, origin] =
      sources.flags[key] !== undefined
        ? [sources.flags[key], `--${flagName(key)}`]
        : variable !== undefined
          ? [variable, variableName(key)]
          : file.values[key] !== undefined
            ? [file.values[key], `"${key}" in ${sources.file}, ${file.places.get(key)?.value}`]
            : [undefined, ''];
    merged[key] = value === undefined ? fallbackOf(key) : parseSetting(settingTable[key].kind, value, origin);
  }
  return checkTogether(merged as unknown as NodeSettings, '--insecure');
}

/**
 * Reads a setting's environment variable. Ignores the `*_PORT` variables that Kubernetes sets for a service named
 * `quorate` or `quorate-redis`, which hold a URL.
 */
function variableOf(key: keyof NodeSettings, environment: SettingSources['environment']): string | undefined {
  const value = environment[variableName(key)];
  return variableName(key).endsWith('_PORT') && /^(?:tcp|udp):\/\//.test(value ?? '') ? undefined : value;
}

/**
 * Returns the variables that look like misspelt settings, each with a suggestion. Other `QUORATE_*` variables are not
 * reported.
 */
export function misspeltVariables(environment: SettingSources['environment']): readonly string[] {
  const known = settingKeys.map(variableName);
  const strangers = Object.keys(environment).filter((name) => name.startsWith('QUORATE_') && !known.includes(name));
  return strangers.flatMap((name) => {
    // Compare without the common prefix, which would make all names look similar.
    const hint = hintFor(
      name.slice('QUORATE_'.length),
      known.map((each) => each.slice('QUORATE_'.length)),
    );
    return hint === '' || /^QUORATE_((ENDPOINTS|USER|PASSWORD|PASSWORD_FILE)$|CLIENT_)/.test(name)
      ? []
      : `${name}${hint.replace('"', '"QUORATE_')}`;
  });
}

function fallbackOf(key: keyof NodeSettings): unknown {
  if (isRequired(key)) {
    throw new SettingsError(
      `${key} is missing: set --${flagName(key)}, ${variableName(key)}, or "${key}" in the configuration file`,
    );
  }
  return settingTable[key].fallback;
}

interface SettingsFile extends Pick<LenientJson, 'places'> {
  readonly values: Readonly<Record<string, unknown>>;
}

const NO_FILE: SettingsFile = { values: {}, places: new Map() };

function readSettingsFile(path: string): SettingsFile {
  let file: LenientJson;
  try {
    file = parseLenientJson(decodeJsonFile(readFileSync(path)));
  } catch (cause) {
    const where = cause instanceof LenientJsonError ? `${path}, ${cause.place}` : path;
    throw new SettingsError(`cannot read the configuration file ${where}: ${(cause as Error).message}`, { cause });
  }
  const { value: parsed, places } = file;
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new SettingsError(`the configuration file ${path} must contain one JSON object`);
  }
  const unknown = objectionToNames(Object.keys(parsed), settingKeys, (name) => {
    return ` in ${path}, ${places.get(name)?.key}`;
  });
  if (unknown !== undefined) throw new SettingsError(unknown);
  return { values: parsed as Record<string, unknown>, places };
}

/** Validates combinations of settings. `insecure` is how that setting is spelt in the error message. */
function checkTogether(given: NodeSettings, insecure: string): NodeSettings {
  // Accept an IPv6 address in brackets, as copied from a URL.
  const settings = { ...given, host: given.host.replace(/^\[(.*:.*)\]$/, '$1') };
  if (!isLoopback(settings.host) && !settings.insecure && tlsOptionsOf(settings) === undefined) {
    throw new SettingsError(
      `host ${settings.host} is reachable from other machines, which could read and write all data without TLS: set tls to a directory created by quorate certs, listen on 127.0.0.1, or set ${insecure} if the network is trusted`,
    );
  }
  if (settings.join.length === 0) {
    const own = settings.initialCluster[settings.name];
    if (own === undefined) {
      throw new SettingsError(
        `initialCluster must name this node, ${settings.name}: it names ${Object.keys(settings.initialCluster).join(', ') || 'no members'} (to join an existing cluster, set join instead)`,
      );
    }
  }
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = settings;
  if (historyLimits(mode, retention) === undefined) {
    const expected = mode === 'periodic' ? 'a duration, like 30m, 1h or 0' : 'a number of revisions';
    throw new SettingsError(`autoCompactionRetention: expected ${expected}, got ${shown(retention)}`);
  }
  if (settings.heartbeatIntervalMs * 2 > settings.electionTimeoutMs) {
    throw new SettingsError(
      `heartbeatIntervalMs (${settings.heartbeatIntervalMs}) must be at most half of electionTimeoutMs (${settings.electionTimeoutMs})`,
    );
  }
  return settings;
}
