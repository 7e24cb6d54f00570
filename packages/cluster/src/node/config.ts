import type { Address } from '@quorate/env';
import type { Audit } from '../core/audit.ts';
import type { HistoryLimits } from '../core/service/compactor.ts';
import type { Passwords } from '../core/users/passwords.ts';
import { parseAddress } from '../protocol/addresses.ts';
import type { HealthSource } from '../protocol/health.ts';
import type { CreateKernel, GroupOptions } from '../raft/index.ts';
import { objectionToRangesConfig, type RangesConfig } from '../ranges/settings.ts';
import type { LogStoreOptions } from '../storage/index.ts';

/** The subdirectory of the data directory that holds the CRDT stores. */
export const CRDT_DIRECTORY = 'shared';

/** What a node needs from the CRDT stores in its process. `DataNode` implements it. */
export interface CrdtStores {
  /** The addresses of the live processes that share the stores, including this one. */
  readonly members: readonly string[];
  /** Their part of the node's health. */
  readonly health: HealthSource;
  /** Their part of a backup. */
  backup(): AsyncIterable<Uint8Array>;
}

/** The configuration of one node of the consistent core. */
export interface CoreNodeConfig {
  /** The node's name, unique in the cluster. Its id is derived from it, so never reuse it for another node. */
  readonly name: string;
  /** An absolute path. Each node needs its own directory. */
  readonly dataDirectory: string;
  /**
   * The address to listen on for peers and native clients. Port 0 picks a free port, and works only for a single node.
   */
  readonly listen: Address;
  /** The `host:port` to announce to other members, if it differs from `listen`. */
  readonly advertise?: string | undefined;
  /** The URLs of this node's etcd gateway, reported to etcd clients in the member list. */
  readonly clientUrls?: readonly string[];
  /**
   * The founding members, as name to `host:port`. Includes this node and is identical on all of them. Omit it with
   * `join`.
   */
  readonly initialCluster?: Readonly<Record<string, string>>;
  /** Distinguishes clusters that have the same founding members. Default `quorate`. */
  readonly clusterToken?: string;
  /** Native addresses of a running cluster to join. Ignored once the data directory belongs to a cluster. */
  readonly join?: readonly string[];
  /** Aborts the attempt to join, which otherwise retries indefinitely. */
  readonly signal?: AbortSignal | undefined;
  /** The role of a joining node once it has caught up. Default `voter`. */
  readonly joinAs?: 'voter' | 'learner';
  /** The size of keys, values and their overhead, in bytes, above which writes are refused. Default 2 GiB. */
  readonly quotaBytes?: number;
  /** Maximum number of native client connections. Default 10,000. */
  readonly connectionsMax?: number;
  /**
   * How much history to keep while this node is the leader. Default: one hour. History is also compacted before the
   * quota would refuse a write.
   */
  readonly history?: HistoryLimits;
  /** Raft timeouts and snapshot thresholds. */
  readonly raft?: GroupOptions;
  /** Creates the Raft state machine. Default: `Raft` from the patterns. Simulations substitute an instrumented one. */
  readonly createKernel?: CreateKernel;
  /**
   * For simulations: the units of work after which a request yields to the event loop, and the virtual time that each
   * slice of a write takes.
   */
  readonly slices?: { readonly units: number; readonly pauseMs: number } | undefined;
  /** Options of the transactional key-value store. */
  readonly ranges?: RangesConfig | undefined;
  /** Options for the write-ahead log. */
  readonly storage?: Omit<LogStoreOptions, 'clusterId' | 'nodeId'>;
  /** The version that `status` reports. Default: this package's version. */
  readonly version?: string;
  /** Password hashing and token signing. Required for authentication. */
  readonly passwords?: Passwords | undefined;
  /** The credentials for joining a cluster that has authentication enabled. */
  readonly joinUser?: { readonly user: string; readonly password: string } | undefined;
  /** Receives an audit entry for each change that a native client requests, and for each authorisation failure. */
  readonly audit?: Audit | undefined;
  /** The URL of this node's dashboard, which other members' dashboards link to. */
  readonly pagesUrl?: string | undefined;
  /** Whether other components of the process are still starting. Reported in `status`. */
  readonly isStarting?: (() => boolean) | undefined;
  /**
   * Set it if the process hosts CRDT stores, to include them in health and backups. Returns undefined until they run.
   */
  readonly crdt?: (() => CrdtStores | undefined) | undefined;
}

/** An invalid configuration. `key` names the option, and the message gives its value and what is expected. */
export class NodeConfigError extends Error {
  override readonly name = 'NodeConfigError';
  readonly key: keyof CoreNodeConfig;
  constructor(key: keyof CoreNodeConfig, message: string) {
    super(`${key}: ${message}`);
    this.key = key;
  }
}

/** Throws `NodeConfigError` for the first invalid option. */
export function checkConfig(config: CoreNodeConfig): void {
  const { listen, advertise, initialCluster, join, quotaBytes } = config;
  checkPlace(config);
  if (!isPort(listen?.port) || listen.host === '') fail('listen', 'expected a host and a port from 0 to 65535');
  if (advertise !== undefined) checkAddress('advertise', advertise);
  if (quotaBytes !== undefined && !(quotaBytes > 0)) fail('quotaBytes', `expected a number above 0, got ${quotaBytes}`);
  for (const [limit, value] of Object.entries(config.history ?? {})) {
    if (value !== undefined && !(value >= 0)) fail('history', `expected ${limit} to be 0 or more, got ${value}`);
  }
  const objection = objectionToRangesConfig(config.ranges ?? {});
  if (objection !== undefined) fail('ranges', objection);
  if (join !== undefined && join.length > 0) {
    if (initialCluster !== undefined && Object.keys(initialCluster).length > 0) {
      fail('join', 'cannot be used together with initialCluster: a node either founds a cluster or joins one');
    }
    for (const address of join) checkAddress('join', address);
  } else {
    checkFounders(config);
    if (listen.port === 0 && Object.keys(initialCluster ?? {}).length > 1) {
      fail('listen', 'port 0 works only for a single node: the other founding members could not find this one');
    }
  }
}

/** Throws `NodeConfigError` unless the options describe a valid founding member. */
export function checkFounding(config: Pick<CoreNodeConfig, 'name' | 'dataDirectory' | 'initialCluster'>): void {
  checkPlace(config);
  checkFounders(config);
}

function fail(key: keyof CoreNodeConfig, message: string): never {
  throw new NodeConfigError(key, message);
}

function checkPlace({ name, dataDirectory }: Pick<CoreNodeConfig, 'name' | 'dataDirectory'>): void {
  if (typeof name !== 'string' || name.length === 0) fail('name', 'expected a non-empty string');
  if (typeof dataDirectory !== 'string' || !dataDirectory.startsWith('/')) {
    fail('dataDirectory', `expected an absolute path, got ${JSON.stringify(dataDirectory)}`);
  }
}

function checkFounders({ name, initialCluster }: Pick<CoreNodeConfig, 'name' | 'initialCluster'>): void {
  const founders = Object.entries(initialCluster ?? {});
  for (const [, address] of founders) checkAddress('initialCluster', address);
  if (initialCluster?.[name] === undefined) {
    const given = founders.map(([other]) => other).join(', ');
    const found = given === '' ? 'it is empty or not set' : `it names ${given}`;
    throw new NodeConfigError('initialCluster', `must name this node, ${name}: ${found}`);
  }
  if (new Set(founders.map(([, address]) => address)).size !== founders.length) {
    throw new NodeConfigError('initialCluster', 'two members have the same address');
  }
}

function checkAddress(key: keyof CoreNodeConfig, text: string): void {
  try {
    parseAddress(text);
  } catch (error) {
    throw new NodeConfigError(key, (error as Error).message);
  }
}

function isPort(port: unknown): boolean {
  return Number.isInteger(port) && Number(port) >= 0 && Number(port) <= 65_535;
}
