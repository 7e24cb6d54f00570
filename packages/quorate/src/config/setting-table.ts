/** The type, help text and default of each setting of a node. */
import { COMPACTION_MODES } from './auto-compaction.ts';
import type { NodeSettings } from './node-settings.ts';
import type { Kind } from './setting-values.ts';

/** Default prefixes of the Redis keys that are stored in the Raft cluster. */
export const CONSISTENT_PREFIXES: readonly string[] = ['consistent:'];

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
  dataSeeds: {
    kind: 'list',
    help: 'data addresses of further processes; members find each other: host:port,…',
    fallback: [],
  },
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

export function isRequired(key: keyof NodeSettings): boolean {
  const { fallback, optional } = settingTable[key];
  return fallback === undefined && optional !== true;
}
