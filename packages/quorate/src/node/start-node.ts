/** One node in this process: the core over the real outside world, with its faces. */

import { type Client, type CoreStatus, findAddress, formatAddress } from '@quorate/cluster/client';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import type { DataNode } from '@quorate/cluster/store';
import { type Env, NetError } from '@quorate/env';
import { Credentials, createNodeEnv } from '@quorate/env/node';
import { startEtcdGateway } from '@quorate/gateways/etcd';
import { isSite, startHttpGateway } from '@quorate/gateways/http';
import { startRedisGateway } from '@quorate/gateways/redis';
import { passwords } from '../auth/passwords.ts';
import { loginFrom } from '../client/login.ts';
import { reachableHost, warnOfNoAddress } from '../config/advertised-host.ts';
import { historyLimits } from '../config/auto-compaction.ts';
import type { Faces } from '../config/listeners.ts';
import { type NodeSettings, settingsOf } from '../config/settings.ts';
import { SettingsError } from '../config/settings-error.ts';
import { tlsOptionsOf } from '../config/tls-settings.ts';
import { realDirectory } from '../data-dir/real-directory.ts';
import { version } from '../version.ts';
import { AuditFile } from './audit-file.ts';
import { livePages } from './dashboard.ts';
import { dataMetrics } from './data-metrics.ts';
import { type Sharing, sharingOf } from './shared-data.ts';
import { type NodeSharing, startSharing } from './start-shared-data.ts';

export { pagesFrom } from './dashboard.ts';

/** Settings as an application gives them: what is left out has its default; a port of `false` leaves that face out. */
export type StartNodeSettings = Partial<Omit<NodeSettings, 'httpPort' | 'etcdPort'>> &
  Pick<NodeSettings, 'name' | 'dataDir'> & {
    /** HTTP: health, readiness, status, metrics. Default: none. */
    readonly httpPort?: number | false;
    /** etcd v3. Default: none. */
    readonly etcdPort?: number | false;
    /** Ends the wait for a cluster to join, which has no other end. Founders wait for nobody here: see `client`. */
    readonly signal?: AbortSignal | undefined;
  };

interface Addresses {
  http: string | undefined;
  etcd: string | undefined;
  redis: string | undefined;
}

export interface RunningNode extends AsyncDisposable, Sharing {
  readonly name: string;
  /**
   * A client of the cluster, by way of this node first. Resolves when there is a majority, however long that takes, unless `signal` ends the wait. The
   * caller closes it; it ends with the node.
   */
  client(options?: {
    readonly signal?: AbortSignal | undefined;
    /** For a cluster with users. Default: what `QUORATE_USER` says, with the password in `QUORATE_PASSWORD` or in the file that `QUORATE_PASSWORD_FILE` names. */
    readonly user?: string | undefined;
    readonly password?: string | undefined;
  }): Promise<Client>;
  readonly status: CoreStatus;
  /** Where its faces listen. */
  readonly addresses: Readonly<Addresses>;
  /** Resolves with the reason when the disk failed: what is not known to be on disk never will be, and the process should end. */
  readonly fatal: Promise<Error>;
  /** Resolves when this node was removed from its cluster: it serves nothing any more, and its data is of no further use. */
  readonly removed: Promise<void>;
  /** Hands the leadership over, finishes what is under way, closes. Idempotent. */
  stop(): Promise<void>;
}

/** Rejects, naming what is wrong, when a setting cannot be used, a port is taken, or the data belongs to another node or process. */
export function startNode(given: StartNodeSettings): Promise<RunningNode> {
  return startWith(given, undefined);
}

/** `faces`: in place of what `host`, `httpPort` and `etcdPort` say. */
export async function startWith(given: StartNodeSettings, faces: Faces | undefined): Promise<RunningNode> {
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
  // Founders are found where the initial cluster says.
  const advertise = settings.advertise ?? (join.length > 0 ? formatAddress({ host: found, port }) : undefined);
  const isSecure = credentials !== undefined;
  const placeOf = (port: number | undefined) => (port === undefined ? undefined : { host, port, isSecure });
  const etcdPlace = placeOf(etcdPort);
  const httpPlace = faces === undefined ? placeOf(httpPort) : faces.http;
  const urlOf = (place: typeof httpPlace): string[] =>
    place === undefined || place.port === 0
      ? []
      : [`${place.isSecure ? 'https' : 'http'}://${formatAddress({ host: found, port: place.port })}`];
  const clientUrls =
    faces?.clientUrls.map((url) => url.replace(/\/\/(0\.0\.0\.0|\[::\])(?=:)/, `//${found}`)) ?? urlOf(etcdPlace);
  const [pages] = urlOf(httpPlace);
  const started: { close(): Promise<void> }[] = [];
  let node: CoreNode | undefined;
  let auditFile: AuditFile | undefined;
  let sharing: NodeSharing | undefined;
  let hasStarted = false;
  const failures: string[] = [];
  const isStarting = (): boolean =>
    !hasStarted || sharing?.node.isArriving === true || sharing?.node.isFilling === true;
  try {
    auditFile = settings.auditLog === undefined ? undefined : await AuditFile.open(settings.auditLog, env);
    const audit = auditFile?.audit;
    const login = loginFrom(process.env);
    const facesTls = faces?.tls && (await Credentials.open(faces.tls, { log: env.log, isServer: true }));
    if (facesTls !== undefined) started.push({ close: async () => facesTls[Symbol.dispose]() });
    node = await startCoreNode(env, {
      name: settings.name,
      version,
      dataDirectory: realDirectory(settings.dataDir),
      listen: { host, port },
      advertise,
      clientUrls,
      pagesUrl: pages && `${pages}/`,
      isStarting,
      passwords,
      joinUser: login,
      clusterToken: settings.clusterToken,
      signal,
      quotaBytes: settings.quotaBytes,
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
    const hasOthers = hasOtherVoters(node.core);
    const addresses: Addresses = { http: undefined, etcd: undefined, redis: undefined };
    // What others are told to call this node is a name of it, also where it listens for this machine alone.
    const sites = [...allowedSites, formatAddress({ host: found, port })].filter(isSite);
    const { connectionsMax, etcdVersion } = settings;
    const face = {
      ...{ log: env.log, allowedSites: sites, clientUrl: clientUrls[0], connectionsMax, audit },
      hasSecurePeers: isSecure,
    };
    const ownOf = (isSecure: boolean) => (isSecure ? (facesTls ?? credentials) : undefined);
    if (httpPlace !== undefined) {
      const own = ownOf(httpPlace.isSecure);
      // Whoever names a place for metrics alone may have left it open to more people than the keys.
      const live = faces === undefined ? livePages(env, () => sharing) : undefined;
      const metrics = () => (sharing === undefined ? [] : dataMetrics(sharing.node.figures));
      const http = await startHttpGateway(node.core, {
        ...face,
        ...httpPlace,
        credentials: own,
        live,
        metrics,
        isStarting,
        objections: () => (sharing?.node.isDiskSilent === true ? [...failures, SILENT_DISK] : failures),
        warnings: () => [
          ...(hasOthers() && sharing?.node.members.length === 1 ? [ALONE] : []),
          ...(sharing?.node.meetsAnotherCore === true ? [TWO_CORES] : []),
        ],
      });
      started.push(http);
      addresses.http = formatAddress(http.address);
    }
    for (const { host, port, isSecure } of faces?.etcd ?? (etcdPlace === undefined ? [] : [etcdPlace])) {
      const etcd = await startEtcdGateway(node.core, {
        ...face,
        host,
        port,
        etcdVersion,
        ...(faces?.progressIntervalMs !== undefined && { progressIntervalMs: faces.progressIntervalMs }),
        credentials: ownOf(isSecure),
      });
      started.push(etcd);
      addresses.etcd ??= formatAddress(etcd.address);
    }
    sharing = await startSharing(plainEnv, settings, { reachable: found, core: node.core });
    if (sharing !== undefined) started.push(sharing);
    const data = sharing?.node;
    void data?.fatal.then(({ message }) => failures.push(`the disk of the shared data has failed: ${message}`));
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
    hasStarted = true;
    return running({ node, faces: started, addresses, env, data, auditFile });
  } catch (error) {
    for (const face of started) await face.close();
    await node?.stop();
    await auditFile?.[Symbol.asyncDispose]();
    env[Symbol.dispose]();
    throw isAddressInUse(error) ? new NetError('address-in-use', error.message, { cause: error }) : error;
  }
}

const ALONE = 'it reaches no other process that shares data, and lacks what they have';
const SILENT_DISK = 'the disk of shared data has not answered for half a minute';
const TWO_CORES = 'it shares data with a node of another cluster, which gives out locks of its own';

/** As the cluster is when it is asked, whatever the node was started with. While it knows no members it is not alone: it is joining some. */
function hasOtherVoters(core: CoreNode['core']): () => boolean {
  const { memberId } = core.status;
  return () => {
    const { members } = core;
    return members.length === 0 || members.some(({ id, isLearner }) => id !== memberId && !isLearner);
  };
}

/** Undefined for a node that speaks plain text. */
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
    throw new SettingsError('tlsCa is missing: without the certificate of an authority no other node can be known');
  if (settings.insecure)
    log.warn(
      'plain text is served beside TLS, to whoever calls, because of the setting insecure: take it away when all speak TLS',
    );
  return credentials;
}

/** The native port's error says so by itself; the other faces pass on Node's, or wrap it. */
function isAddressInUse(error: unknown): error is Error {
  if (error === undefined || error instanceof NetError) return false;
  const { code, cause } = Object(error) as NodeJS.ErrnoException;
  return code === 'EADDRINUSE' || isAddressInUse(cause);
}

/** Undefined for a face that is left out. */
function portOf(port: number | false | null | undefined): number | undefined {
  return port === false || port === null ? undefined : port;
}

interface Parts {
  readonly node: CoreNode;
  readonly faces: readonly { close(): Promise<void> }[];
  readonly addresses: RunningNode['addresses'];
  readonly env: Disposable;
  readonly data: DataNode | undefined;
  readonly auditFile: AuditFile | undefined;
}

function running({ node, faces, addresses, env, data, auditFile }: Parts): RunningNode {
  let stopping: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    // The faces first: they answer nothing that the node could no longer keep.
    await Promise.all(faces.map((face) => face.close()));
    await node.stop();
    await auditFile?.[Symbol.asyncDispose]();
    env[Symbol.dispose]();
  };
  return {
    name: node.core.status.name,
    client: (options) => node.client({ ...(options?.user === undefined ? loginFrom(process.env) : {}), ...options }),
    get status() {
      return node.core.status;
    },
    addresses,
    ...sharingOf(() => {
      if (data !== undefined) return data;
      throw new SettingsError('dataPort is missing: without it a node shares no data but by its clients');
    }),
    fatal: data === undefined ? node.fatal : Promise.race([node.fatal, data.fatal]),
    removed: node.removed,
    stop: () => (stopping ??= stop()),
    [Symbol.asyncDispose]: () => (stopping ??= stop()),
  };
}
