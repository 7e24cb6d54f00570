import type { CompactionMode } from './auto-compaction.ts';
import type { TlsSettings } from './tls-settings.ts';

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
  /** Data addresses (`host:port`) of further processes. The members of a cluster find each other. Default: none. */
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
  /** The etcd version reported to clients, some of which enable features by version. Default: 3.5.33. */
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
