/** Starts a process that shares data with its peers without any Raft cluster. */

import { isIPv6 } from 'node:net';
import { inspect } from 'node:util';
import { findAddress, formatAddress, isLoopback } from '@quorate/cluster/client';
import { DataNode, StoreDisk } from '@quorate/cluster/store';
import { type Address, type Env, NetError } from '@quorate/env';
import { createNodeEnv, type NodeEnv, type SharedKeys } from '@quorate/env/node';
import { objectionToNames } from '@quorate/patterns/base';
import { isWildcard, reachableHost, warnOfNoAddress } from '../config/advertised-host.ts';
import type { NodeSettings } from '../config/node-settings.ts';
import { SettingsError } from '../config/settings-error.ts';
import { DATA_KEY_VARIABLES, refuseMisspeltVariables } from '../config/variables.ts';
import { AbandonedSlots } from '../data-dir/abandoned-slots.ts';
import { realDirectory } from '../data-dir/real-directory.ts';
import { enter, holdersOf, recordHolder, STARTING } from '../data-dir/slot-holders.ts';
import {
  awaitStartingPeers,
  hasMissedSlot,
  holdReadsForSlots,
  maintainUseCounter,
  slotsIn,
} from '../data-dir/slots.ts';
import { type GivenKeys, openKeys } from './data-keys.ts';
import { type Sharing, sharingOf } from './shared-data.ts';

/** The default port range. Each process on a machine takes the first free port, and looks for peers on the others. */
const FIRST_PORT = 7600;
const PORTS = 16;

/** The options of `startNode()` for a process that only shares data and is not a member of a Raft cluster. */
export interface SharingNodeSettings
  extends Partial<
    Pick<
      NodeSettings,
      'host' | 'insecure' | 'replaceMs' | 'acceptLossAfterMs' | 'handoffTimeoutMs' | 'logLevel' | 'logFormat'
    >
  > {
  /** Selects leaderless mode, in which a process needs no other process to be running when it starts. */
  readonly core: false;
  /**
   * Name of the application. Only processes with the same name share data. Required, unless there is a key, or the
   * process listens on loopback and has `port` or `seeds`. The default is then `quorate`.
   */
  readonly cluster?: string | undefined;
  /**
   * Directory in which stores are persisted, so that data survives when all processes stop. Processes on one machine
   * may use the same directory. Default: none, which keeps data only in memory.
   */
  readonly dataDir?: string | undefined;
  /** TCP and UDP port. Default: the first free port from 7600 to 7615. */
  readonly port?: number | undefined;
  /**
   * Addresses (`host:port`) of other processes. One reachable seed is enough. Default: ports 7600 to 7615 on this
   * machine, or none if `port` is set.
   */
  readonly seeds?: readonly string[] | undefined;
  /** The host or `host:port` that other processes should connect to. Default: derived from `host` and the port. */
  readonly advertise?: string | undefined;
  /**
   * The failure domain of this process, such as a rack or data centre. Stores with `replicas` spread each key over as
   * many zones as possible. Default: none.
   */
  readonly zone?: string | undefined;
  /**
   * Secret keys from `quorate data-key` that authenticate processes and encrypt their traffic. They must be the same in
   * all processes. The first key encrypts, and all are accepted. Default: the comma-separated keys in
   * `QUORATE_DATA_KEY`.
   */
  readonly key?: string | readonly string[] | undefined;
  /** File with such keys, one per line. Default: `QUORATE_DATA_KEY_FILE`. */
  readonly keyFile?: string | undefined;
}

/**
 * A process that shares data with its peers without a leader, as returned by `startNode({ core: false })`.
 *
 * @example
 * const node = await startNode({ core: false, cluster: 'shop' });
 * await node.store('names').set('ann', 'Ann');
 * await node.stop();
 */
export interface SharingNode extends AsyncDisposable, Sharing {
  /** The `host:port` that other processes use to reach this one. */
  readonly address: string;
  /** The addresses of the live processes as seen by this one, including its own. */
  readonly members: readonly string[];
  /** Resolves with the error if the disk fails. Writes are rejected from then on, so the process should exit. */
  readonly fatal: Promise<Error>;
  /** Hands this process's data to the remaining ones, for at most `handoffTimeoutMs`, and shuts down. Idempotent. */
  stop(): Promise<void>;
}

const KNOWN = [
  ...['core', 'cluster', 'dataDir', 'host', 'port', 'seeds', 'advertise', 'zone', 'key', 'keyFile'],
  ...['replaceMs', 'acceptLossAfterMs', 'handoffTimeoutMs', 'insecure', 'logLevel', 'logFormat'],
];

export async function startWithoutCore(given: SharingNodeSettings): Promise<SharingNode> {
  const objection = objectionToNames(Object.keys(given), KNOWN);
  if (objection !== undefined) throw new SettingsError(objection);
  const { cluster = 'quorate', host = '127.0.0.1' } = given;
  checkAddress(given);
  const ports =
    given.port === undefined ? Array.from({ length: PORTS }, (_, at) => FIRST_PORT + at) : [Number(given.port)];
  const near = isLoopback(host) || (ports.length > 1 && !isWildcard(host)) ? host : '127.0.0.1';
  const seeds = given.seeds ?? ports.map((port) => formatAddress({ host: near, port }));
  if (!Array.isArray(seeds) || !seeds.every((seed) => typeof seed === 'string' && findAddress(seed) !== undefined))
    throw new SettingsError(`seeds: expected a list such as ['10.0.0.6:7600'], got ${JSON.stringify(seeds)}`);
  const { replaceMs, acceptLossAfterMs, handoffTimeoutMs } = given;
  const timeouts = { replaceMs, acceptLossAfterMs, handoffTimeoutMs };
  for (const [name, value] of Object.entries(timeouts))
    if (value !== undefined && !(Number.isSafeInteger(value) && value > 0))
      throw new SettingsError(`${name}: expected a whole number above 0, got ${inspect(value)}`);
  const { env, seal } = await createEnvironment(given, host);
  const far = seeds.find((seed) => !isLoopback(findAddress(seed)!.host));
  if (given.host === undefined && far !== undefined)
    env.log.warn(`this process listens only on ${host}, so ${far} cannot reach it from another machine: set host`);
  if (given.advertise === undefined) warnOfNoAddress(env.log, host, advertised(given, host, 0).host, seeds);
  let disk: StoreDisk | undefined;
  try {
    const directories = await slotsOf(env, given.dataDir, cluster);
    const holders = await holdersOf(env.disk, directories);
    if (directories.length > 0)
      disk = await StoreDisk.open(env, {
        cluster,
        directories,
        enter: (slot) => enter(env, slot),
        onTaken: (slot) => recordHolder(env.disk, slot, STARTING),
      });
    const common = { cluster, seeds, seal, disk, zone: given.zone, ...timeouts };
    const node = await startAtOneOf(lastFirst(ports, disk?.lastName), (port) =>
      DataNode.start(env, { ...common, listen: { host, port }, advertise: advertised(given, host, port) }),
    );
    if (disk === undefined) return sharing(node, env);
    const later = directories.slice(0, directories.indexOf(disk.path));
    const peers = { cluster, isExpected: given.seeds === undefined ? ports.length > 1 : seeds.length > 0 };
    if (await hasMissedSlot(env, node, later, peers)) {
      await sharing(node, env).stop();
      return startWithoutCore(given);
    }
    const left = new AbandonedSlots(env, cluster, disk, node, directories);
    await left.adopt(holders);
    // A disk failure is logged by the store itself.
    await recordHolder(env.disk, disk.path, node.address).catch(() => {});
    await awaitStartingPeers(env, node, holders, peers);
    const held = await holdReadsForSlots(env, node, later, peers);
    return sharing(node, env, left, held, await maintainUseCounter(env, disk.path, node));
  } catch (error) {
    await disk?.close();
    env[Symbol.dispose]();
    if (!isTaken(error)) throw error;
    const advice =
      given.port === undefined
        ? `so are the ${PORTS - 1} ports before it: set port and seeds`
        : 'each process on a machine needs its own port; omit port to pick a free one';
    throw new NetError('address-in-use', `${error.message}; ${advice}`, { cause: error });
  }
}

/**
 * Without a key, only the name tells applications apart. They meet when they search the default ports, and when one
 * gets an address that another has used.
 */
function checkNamed({ cluster, port, seeds }: SharingNodeSettings, host: string): void {
  const searchesDefaultPorts = port === undefined && seeds === undefined;
  if (cluster === undefined && (searchesDefaultPorts || !isLoopback(host)))
    throw new SettingsError(
      "cluster is missing, so this process could merge its data with that of another application: set it to the application's name, to the clusterToken of its nodes, or to 'quorate' for data that was stored without a name",
    );
}

/**
 * Validates `port` and `advertise`, which often come from unset environment variables. A port may be a numeric string.
 */
function checkAddress({ port, advertise }: SharingNodeSettings): void {
  if (port !== undefined && findAddress(`host:${port}`) === undefined)
    throw new SettingsError(`port: expected a whole number from 0 to 65535, got ${inspect(port)}`);
  if (advertise === undefined) return;
  const isHost = typeof advertise === 'string' && (/^[^:\s]+$/.test(advertise) || isIPv6(advertise));
  if (!isHost && findAddress(String(advertise)) === undefined)
    throw new SettingsError(`advertise: expected a host, or host:port, got ${inspect(advertise)}`);
}

const isTaken = (error: unknown): error is NetError => error instanceof NetError && error.code === 'address-in-use';

async function slotsOf(env: Env, dataDir: string | undefined, cluster: string): Promise<string[]> {
  if (dataDir === undefined) return [];
  if (typeof dataDir !== 'string' || dataDir === '')
    throw new SettingsError(
      `dataDir: expected a directory path, got ${(dataDir as unknown) instanceof URL ? 'a URL: convert it with fileURLToPath()' : JSON.stringify(dataDir)}`,
    );
  return slotsIn(env.disk, realDirectory(dataDir), cluster);
}

/** Tries the previously used port first. A process that keeps its address gets its partitions back immediately. */
function lastFirst(ports: readonly number[], lastName: string | undefined): readonly number[] {
  const last = lastName === undefined ? undefined : findAddress(lastName)?.port;
  return [...ports].sort((a, b) => Number(b === last) - Number(a === last));
}

async function createEnvironment(
  given: SharingNodeSettings,
  host: string,
): Promise<{ readonly env: NodeEnv; readonly seal: SharedKeys | undefined }> {
  const { insecure, logLevel = 'warn', logFormat = 'pretty' } = given;
  // Never write synchronously, because a hung disk would block the application's event loop.
  const env = createNodeEnv({ log: { level: logLevel, format: logFormat }, slowSyncMs: 0 });
  try {
    const keys = await openKeys(keysOf(given), env.log);
    if (keys !== undefined && ('bun' in process.versions || 'deno' in process.versions))
      env.log.warn(
        'Bun and Deno do not support connections encrypted with a data key, so this process cannot share data: run it with Node.js',
      );
    if (keys !== undefined) return { env: env.secured(keys), seal: keys };
    if (!isLoopback(host) && insecure !== true)
      throw new SettingsError(
        `host ${host} is reachable from other machines, which could read and write all data: give all processes the same key (\`keyFile\` or \`key\`; see quorate data-key), or set \`insecure: true\` if the network is trusted`,
      );
    checkNamed(given, host);
    return { env, seal: undefined };
  } catch (error) {
    env[Symbol.dispose]();
    throw error;
  }
}

/** Options take precedence over environment variables. */
function keysOf({ key, keyFile }: SharingNodeSettings): GivenKeys {
  if (key !== undefined || keyFile !== undefined) return { keys: key, file: keyFile };
  refuseMisspeltVariables(process.env, DATA_KEY_VARIABLES);
  const { QUORATE_DATA_KEY: keys, QUORATE_DATA_KEY_FILE: file } = process.env;
  return { keys: keys?.split(',').filter((each) => each.trim() !== ''), file: file || undefined };
}

async function startAtOneOf(ports: readonly number[], start: (port: number) => Promise<DataNode>): Promise<DataNode> {
  const [port, ...others] = ports;
  try {
    return await start(port!);
  } catch (error) {
    if (isTaken(error) && others.length > 0) return startAtOneOf(others, start);
    throw error;
  }
}

function advertised({ advertise }: SharingNodeSettings, host: string, port: number): Address {
  const given = advertise === undefined ? undefined : (findAddress(advertise) ?? { host: advertise, port });
  if (given !== undefined && !isWildcard(given.host)) return given;
  return {
    host: reachableHost({ name: '', host, advertise, initialCluster: {}, join: [] }),
    port: given?.port ?? port,
  };
}

function sharing(node: DataNode, env: Disposable, ...parts: readonly AsyncDisposable[]): SharingNode {
  let stopping: Promise<void> | undefined;
  const end = async (): Promise<void> =>
    void (await Promise.all([...parts.map((part) => part[Symbol.asyncDispose]()), node.stop()]));
  const stop = (): Promise<void> => (stopping ??= end().finally(() => env[Symbol.dispose]()));
  return {
    address: node.address,
    get members() {
      return node.members;
    },
    ...sharingOf(() => node),
    fatal: node.fatal,
    stop,
    [Symbol.asyncDispose]: stop,
  };
}
