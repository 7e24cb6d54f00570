/** Starts a cluster node in this process: the Raft core on the real network and disk, and its protocol gateways. */

import {
  type Client,
  type CoreStatus,
  findAddress,
  formatAddress,
  type NodeHealth,
  type StopAdvice,
} from '@quorate/cluster/client';
import { type CoreNode, logHealth, startCoreNode } from '@quorate/cluster/node';
import type { DataNode } from '@quorate/cluster/store';
import { LivePages } from '@quorate/dashboard/cluster-api';
import type { Coordinator } from '@quorate/engines';
import { type Env, NetError } from '@quorate/env';
import { Credentials, createNodeEnv } from '@quorate/env/node';
import { startEtcdGateway } from '@quorate/gateways/etcd';
import { isSite, startHttpGateway } from '@quorate/gateways/http';
import { startKvConnectGateway } from '@quorate/gateways/kv-connect';
import { startRedisGateway } from '@quorate/gateways/redis';
import { passwords } from '../auth/passwords.ts';
import { loginFrom } from '../client/login.ts';
import { reachableHost, warnOfNoAddress } from '../config/advertised-host.ts';
import { historyLimits } from '../config/auto-compaction.ts';
import type { Listeners } from '../config/listeners.ts';
import type { NodeSettings } from '../config/node-settings.ts';
import { portKeys } from '../config/setting-table.ts';
import { settingsOf } from '../config/settings.ts';
import { SettingsError } from '../config/settings-error.ts';
import { tlsOptionsOf } from '../config/tls-settings.ts';
import { realDirectory } from '../data-dir/real-directory.ts';
import { version } from '../version.ts';
import { AuditFile } from './audit-file.ts';
import { livePages } from './dashboard.ts';
import { dataMetrics } from './data-metrics.ts';
import type { NodeSharedOptions } from './node-coordinator.ts';
import { rangeMetrics } from './range-metrics.ts';
import { rangesConfigOf } from './range-settings.ts';
import { type Sharing, sharingOf } from './shared-data.ts';
import { type Discovery, startDiscovery } from './start-discovery.ts';
import { type NodeSharing, startSharing } from './start-shared-data.ts';
import { openTokenFile, tokenFileIn } from './token-file.ts';

export { pagesFrom } from './dashboard.ts';

/**
 * The options of `startNode()` for a cluster member. `name`, `dataDir` and either `initialCluster` or `join` are
 * required. See {@link NodeSettings} for the other options and their defaults.
 */
export type StartNodeSettings = Partial<Omit<NodeSettings, 'httpPort' | 'etcdPort'>> &
  Pick<NodeSettings, 'name' | 'dataDir'> & {
    /** HTTP port for health checks, status, metrics and the dashboard. Default: `false`, which disables it. */
    readonly httpPort?: number | false;
    /** Port of the etcd v3 API. Default: `false`, which disables it. */
    readonly etcdPort?: number | false;
    /**
     * Aborts the wait to join a cluster, which has no timeout. An initial member starts without waiting; its `client()`
     * waits for a quorum instead.
     */
    readonly signal?: AbortSignal | undefined;
  };

/** The `host:port` of each of a node's listeners, or undefined if it is disabled. */
interface Addresses {
  http: string | undefined;
  etcd: string | undefined;
  redis: string | undefined;
  kv?: string;
  consul?: string;
  dns?: string;
}

/**
 * A cluster member running in this process, as returned by `startNode()`. Its shared data methods need `dataPort`.
 *
 * @example
 * const node = await startNode({ name: 'a', dataDir: './data', initialCluster: { a: '127.0.0.1:7410' } });
 * const shared = await node.shared();
 * await shared.lock('report').run(() => buildReport());
 * await node.stop();
 */
export interface RunningNode extends AsyncDisposable, Sharing {
  /** The name of this member. */
  readonly name: string;
  /**
   * Creates a client of the cluster that prefers this node. Waits without a timeout until there is a quorum, unless
   * `signal` aborts.
   *
   * The caller should close the client. It also stops working when the node stops.
   */
  client(options?: {
    /** Aborts the wait for a quorum. */
    readonly signal?: AbortSignal | undefined;
    /**
     * User name, if authentication is enabled. Default: `QUORATE_USER`, with the password from `QUORATE_PASSWORD` or
     * the file named by `QUORATE_PASSWORD_FILE`.
     */
    readonly user?: string | undefined;
    /** The password of `user`. */
    readonly password?: string | undefined;
  }): Promise<Client>;
  /**
   * Returns the coordinator for locks, leader election, cron jobs and the other database features, running on this
   * cluster. Waits until there is a quorum. All calls return the same coordinator, and `stop()` closes it. A later call
   * rejects if it passes an option, other than `signal`, that differs from the coordinator's.
   *
   * @example
   * const shared = await node.shared();
   * await shared.lock('report').run(() => buildReport());
   */
  shared(options?: NodeSharedOptions): Promise<Coordinator>;
  /** The current state of this node, including its Raft role, revision and alarms. */
  readonly status: CoreStatus;
  /** Returns whether the node is ready, and the problems and usage of each of its stores. `/ready` reports the same. */
  health(): NodeHealth;
  /** Asks the other members whether they can do without this node now. Takes up to two seconds, and never rejects. */
  stopAdvice(): Promise<StopAdvice>;
  /**
   * The `host:port` of the HTTP, etcd, Redis, KV Connect, Consul and DNS listeners. Each is undefined if it is
   * disabled.
   */
  readonly addresses: Readonly<Addresses>;
  /**
   * Resolves with the error if the disk fails. The node can no longer make writes durable, so the process should exit.
   */
  readonly fatal: Promise<Error>;
  /** Resolves if this node is removed from its cluster. It then serves no requests, and its data can be deleted. */
  readonly removed: Promise<void>;
  /**
   * Shuts down gracefully: hands shared data over for at most `handoffTimeoutMs`, transfers leadership, finishes
   * requests in flight and closes all ports. Idempotent.
   */
  stop(): Promise<void>;
}

/** A cluster member without a coordinator. `quorate serve` needs none, and so does not load the features. */
export type Server = Omit<RunningNode, 'shared' | typeof Symbol.asyncDispose>;

/**
 * Starts a cluster member. Rejects if a setting is invalid, a port is in use, or the data directory belongs to another
 * node or process.
 *
 * @param listeners Replace the listeners given by `host`, `httpPort` and `etcdPort`.
 */
export async function startServer(given: StartNodeSettings, listeners?: Listeners): Promise<Server> {
  const { signal, ...others } = given ?? {};
  const asked = { ...others, httpPort: portOf(given?.httpPort), etcdPort: portOf(given?.etcdPort) };
  const settings = settingsOf(asked);
  const httpPort = asked.httpPort === undefined ? undefined : settings.httpPort;
  const etcdPort = asked.etcdPort === undefined ? undefined : settings.etcdPort;
  const plainEnv = createNodeEnv({ log: { level: settings.logLevel, format: settings.logFormat } });
  const credentials = await credentialsOf(settings, plainEnv).catch((error) => {
    plainEnv[Symbol.dispose]();
    throw error;
  });
  const env = credentials === undefined ? plainEnv : plainEnv.secured(credentials);
  const { host, port, join, allowedSites } = settings;
  const found = reachableHost(settings);
  if (settings.advertise === undefined) warnOfNoAddress(env.log, host, found, [...join, ...settings.dataSeeds]);
  const history = historyLimits(settings.autoCompactionMode, settings.autoCompactionRetention);
  // An initial member is reached at its address in `initialCluster`, so only a joining node needs to advertise one.
  const advertise = settings.advertise ?? (join.length > 0 ? formatAddress({ host: found, port }) : undefined);
  const isSecure = credentials !== undefined;
  const listenerOn = (port: number | undefined) => (port === undefined ? undefined : { host, port, isSecure });
  const etcdListener = listenerOn(etcdPort);
  const httpListener = listeners === undefined ? listenerOn(httpPort) : listeners.http;
  const urlOf = (listener: typeof httpListener): string[] =>
    listener === undefined || listener.port === 0
      ? []
      : [`${listener.isSecure ? 'https' : 'http'}://${formatAddress({ host: found, port: listener.port })}`];
  const clientUrls =
    listeners?.clientUrls.map((url) => url.replace(/\/\/(0\.0\.0\.0|\[::\])(?=:)/, `//${found}`)) ??
    urlOf(etcdListener);
  const [pages] = urlOf(httpListener);
  const started: { close(): Promise<void> }[] = [];
  let node: CoreNode | undefined;
  let auditFile: AuditFile | undefined;
  let sharing: NodeSharing | undefined;
  let discovery: Discovery | undefined;
  let hasStarted = false;

  const isStarting = (): boolean =>
    !hasStarted || sharing?.node.isArriving === true || sharing?.node.isFilling === true;
  try {
    auditFile = settings.auditLog === undefined ? undefined : await AuditFile.open(settings.auditLog, env);
    const audit = auditFile?.audit;
    const login = loginFrom(process.env);
    const listenerTls = listeners?.tls && (await Credentials.open(listeners.tls, { log: env.log, isServer: true }));
    if (listenerTls !== undefined) started.push({ close: async () => listenerTls[Symbol.dispose]() });
    node = await startCoreNode(env, {
      name: settings.name,
      version,
      dataDirectory: realDirectory(settings.dataDir),
      listen: { host, port },
      advertise,
      clientUrls,
      pagesUrl: pages && `${pages}/`,
      isStarting,
      crdt: settings.dataPort === undefined ? undefined : () => sharing?.node,
      passwords,
      joinUser: login,
      clusterToken: settings.clusterToken,
      signal,
      quotaBytes: settings.quotaBytes,
      ranges: rangesConfigOf(settings),
      connectionsMax: settings.connectionsMax,
      audit,
      ...(history === undefined ? {} : { history }),
      ...(join.length > 0 ? { join } : { initialCluster: settings.initialCluster }),
      raft: {
        electionTimeoutMs: settings.electionTimeoutMs,
        heartbeatIntervalMs: settings.heartbeatIntervalMs,
        reads: settings.reads,
        snapshotEntries: settings.snapshotEntries,
      },
    });
    const healthLog = logHealth(env, () => node!.health());
    started.push({ close: async () => healthLog[Symbol.dispose]() });
    const hasOthers = hasOtherVoters(node.core);
    const addresses: Addresses = { http: undefined, etcd: undefined, redis: undefined };
    // Accept the advertised host as this node's own name, even if the node listens only on loopback.
    const sites = [...allowedSites, formatAddress({ host: found, port })].filter(isSite);
    const { connectionsMax, etcdVersion } = settings;
    const gateway = {
      log: env.log,
      allowedSites: sites,
      clientUrl: clientUrls[0],
      connectionsMax,
      audit,
      hasSecurePeers: isSecure,
    };
    const ownOf = (isSecure: boolean) => (isSecure ? (listenerTls ?? credentials) : undefined);
    if (httpListener !== undefined) {
      const own = ownOf(httpListener.isSecure);
      // Do not serve the dashboard on a dedicated metrics listener, which may be open to people who must not see the
      // keys.
      const live = listeners === undefined ? livePages(env, () => sharing, node.ranges) : undefined;
      const token = live && (await openTokenFile(settings.dataDir, env.log));
      const metrics = () => [
        ...(sharing === undefined ? [] : dataMetrics(sharing.node.figures)),
        ...(discovery?.metrics ?? []),
        ...rangeMetrics(node!.ranges),
      ];
      const http = await startHttpGateway(node.core, {
        ...gateway,
        ...httpListener,
        credentials: own,
        publicMetrics: settings.publicMetrics,
        routes: live && new LivePages(node.core, live, { ...gateway, token, tokenFile: tokenFileIn(settings.dataDir) }),
        metrics,
      });
      started.push(http);
      addresses.http = formatAddress(http.address);
    }
    for (const { host, port, isSecure } of listeners?.etcd ?? (etcdListener === undefined ? [] : [etcdListener])) {
      const etcd = await startEtcdGateway(node.core, {
        ...gateway,
        host,
        port,
        etcdVersion,
        ...(listeners?.progressIntervalMs !== undefined && { progressIntervalMs: listeners.progressIntervalMs }),
        credentials: ownOf(isSecure),
      });
      started.push(etcd);
      addresses.etcd ??= formatAddress(etcd.address);
    }
    sharing = await startSharing(plainEnv, settings, { reachable: found, core: node.core, peers: node.crdtPeers });
    if (sharing !== undefined) started.push(sharing);
    const data = sharing?.node;
    const { redisPort } = settings;
    if (data !== undefined && redisPort !== undefined) {
      const copies = (): number => (hasOthers() ? 2 : 1);
      const redis = await startRedisGateway(env, data, {
        ...{ host, port: redisPort, copies, connectionsMax, audit },
        users: node.core.users,
        consistent: { core: node.core, prefixes: settings.redisConsistent },
      });
      started.push(redis);
      addresses.redis = formatAddress(redis.address);
    }
    if (settings.kvPort !== undefined) {
      const { core, ranges } = node;
      const kv = await startKvConnectGateway(env, {
        ...{
          ...gateway,
          host,
          port: settings.kvPort,
          credentials,
          users: core.users!,
          clusterId: core.status.clusterId,
        },
        storeFor: (who) => ranges.store(who),
      });
      started.push(kv);
      addresses.kv = formatAddress(kv.address);
    }
    // This starts last, because health checks must know all other ports of the node.
    const ports = [
      node.address.port,
      ...Object.values(addresses).flatMap((address) => findAddress(address ?? '')?.port ?? []),
      ...portKeys.flatMap((key) => Number(settings[key]) || []),
    ];
    discovery = await startDiscovery(plainEnv, settings, { ...gateway, core: node.core, credentials, ports });
    if (discovery !== undefined) started.push(discovery);
    Object.assign(addresses, discovery?.addresses);
    hasStarted = true;
    return running({ node, listeners: started, addresses, env, data, auditFile });
  } catch (error) {
    for (const gateway of started) await gateway.close();
    await node?.stop();
    await auditFile?.[Symbol.asyncDispose]();
    env[Symbol.dispose]();
    throw isAddressInUse(error) ? new NetError('address-in-use', error.message, { cause: error }) : error;
  }
}

/**
 * Returns a function that checks the current membership for other voters. An empty member list counts as true, because
 * the node is still joining a cluster.
 */
function hasOtherVoters(core: CoreNode['core']): () => boolean {
  const { memberId } = core.status;
  return () => {
    const { members } = core;
    return members.length === 0 || members.some(({ id, isLearner }) => id !== memberId && !isLearner);
  };
}

/** Loads the node's certificates. Resolves with undefined if it does not use TLS. */
async function credentialsOf(settings: NodeSettings, { log }: Env): Promise<Credentials | undefined> {
  const { advertise, initialCluster, join, name } = settings;
  const options = tlsOptionsOf(settings);
  if (options === undefined) return undefined;
  const isAlone = join.length === 0 && Object.keys(initialCluster).length === 1;
  const founder = join.length === 0 ? initialCluster[name] : undefined;
  const address = findAddress(advertise ?? founder ?? '')?.host ?? reachableHost(settings);
  const owner = { log, isNode: true, address: isAlone ? undefined : address };
  const credentials = await Credentials.open(options, owner);
  if (!credentials.hasAuthorities && !isAlone)
    throw new SettingsError('tlsCa is missing: a CA certificate is needed to verify the other nodes');
  if (settings.insecure)
    log.warn(
      'unencrypted connections are accepted alongside TLS because insecure is set; remove it once all nodes and clients use TLS',
    );
  return credentials;
}

/** Detects a raw or wrapped `EADDRINUSE` from a gateway. The native port already throws a `NetError` for it. */
function isAddressInUse(error: unknown): error is Error {
  if (error === undefined || error instanceof NetError) return false;
  const { code, cause } = Object(error) as NodeJS.ErrnoException;
  return code === 'EADDRINUSE' || isAddressInUse(cause);
}

/** Returns undefined for a disabled port. */
function portOf(port: number | false | null | undefined): number | undefined {
  return port === false || port === null ? undefined : port;
}

interface Parts {
  readonly node: CoreNode;
  readonly listeners: readonly { close(): Promise<void> }[];
  readonly addresses: RunningNode['addresses'];
  readonly env: Disposable;
  readonly data: DataNode | undefined;
  readonly auditFile: AuditFile | undefined;
}

function running({ node, listeners, addresses, env, data, auditFile }: Parts): Server {
  let stopping: Promise<void> | undefined;
  const client: RunningNode['client'] = (options) =>
    node.client({ ...(options?.user === undefined ? loginFrom(process.env) : {}), ...options });
  const stop = async (): Promise<void> => {
    // Close the gateways first, so that they accept no request that the node can no longer serve.
    await Promise.all(listeners.map((gateway) => gateway.close()));
    await node.stop();
    await auditFile?.[Symbol.asyncDispose]();
    env[Symbol.dispose]();
  };
  return {
    name: node.core.status.name,
    client,
    get status() {
      return node.core.status;
    },
    health: () => node.health(),
    stopAdvice: () => node.stopAdvice(),
    addresses,
    ...sharingOf(() => {
      if (data !== undefined) return data;
      throw new SettingsError('dataPort is missing: set it to use stores, presence and channels on this node');
    }),
    fatal: data === undefined ? node.fatal : Promise.race([node.fatal, data.fatal]),
    removed: node.removed,
    stop: () => (stopping ??= stop()),
  };
}
