/** A process that shares data with others of its kind, and needs none that keeps a log. */
import { isIPv6 } from 'node:net';
import { inspect } from 'node:util';
import { findAddress, formatAddress, isLoopback } from '@quorate/cluster/client';
import { DataNode, StoreDisk } from '@quorate/cluster/store';
import { type Address, type Env, NetError } from '@quorate/env';
import { createNodeEnv, type NodeEnv, type SharedKeys } from '@quorate/env/node';
import { objectionToNames } from '@quorate/patterns/base';
import { isWildcard, reachableHost, warnOfNoAddress } from '../config/advertised-host.ts';
import type { NodeSettings } from '../config/settings.ts';
import { SettingsError } from '../config/settings-error.ts';
import { LeftPlaces } from '../data-dir/abandoned-slots.ts';
import { realDirectory } from '../data-dir/real-directory.ts';
import { enter, holdersOf, noteHolder, STARTING } from '../data-dir/slot-holders.ts';
import { awaitFellows, hasMissedPlace, noteUse, placesIn } from '../data-dir/slots.ts';
import { type GivenKeys, openKeys } from './data-keys.ts';
import { type Sharing, sharingOf } from './shared-data.ts';

/** Where processes on one machine look for each other when nothing else is said: the first takes the first port that is free. */
const FIRST_PORT = 7600;
const PORTS = 16;

export interface SharingNodeSettings
  extends Partial<Pick<NodeSettings, 'host' | 'insecure' | 'replaceMs' | 'logLevel' | 'logFormat'>> {
  /** No leader, and nobody who must be there before it. */
  readonly core: false;
  /** Processes with the same name share their data. Default `quorate`. */
  readonly cluster?: string | undefined;
  /** Where stores are kept, so that all processes may stop at once. Those on one machine may name the same. Default: in memory only. */
  readonly dataDir?: string | undefined;
  /** For TCP and UDP. Default: the first of 7600 to 7615 that is free. */
  readonly port?: number | undefined;
  /** Some of the others, `host:port`; one that answers is enough. Default: those ports on this machine; none when `port` is given. */
  readonly seeds?: readonly string[] | undefined;
  /** What others are told to call, when it is not `host`. */
  readonly advertise?: string | undefined;
  /** Where this process is, as a room or a data centre: stores with `replicas` spread their copies over as many as there are. */
  readonly zone?: string | undefined;
  /**
   * Encrypts what the processes tell each other, and lets in whoever has it: the same in all of them, as `quorate data-key` makes it. Of several the first encrypts, and all
   * are accepted. Default: what `QUORATE_DATA_KEY` says, several with commas.
   */
  readonly key?: string | readonly string[] | undefined;
  /** A file with such keys, one a line. Default: what `QUORATE_DATA_KEY_FILE` says. */
  readonly keyFile?: string | undefined;
}

export interface SharingNode extends AsyncDisposable, Sharing {
  /** `host:port`: what others call this process. */
  readonly address: string;
  /** The processes that are there, this one included, as far as is known here. */
  readonly members: readonly string[];
  /** Resolves with the reason when the disk has failed: writes are refused from then on, and the process should end. */
  readonly fatal: Promise<Error>;
  /** Tells the others, and ends. Idempotent. */
  stop(): Promise<void>;
}

const KNOWN = [
  ...['core', 'cluster', 'dataDir', 'host', 'port', 'seeds', 'advertise', 'zone', 'key', 'keyFile'],
  ...['replaceMs', 'insecure', 'logLevel', 'logFormat'],
];

export async function startWithoutCore(given: SharingNodeSettings): Promise<SharingNode> {
  const objection = objectionToNames(Object.keys(given), KNOWN);
  if (objection !== undefined) throw new SettingsError(objection);
  const { cluster = 'quorate', host = '127.0.0.1' } = given;
  checkPlace(given);
  const ports =
    given.port === undefined ? Array.from({ length: PORTS }, (_, at) => FIRST_PORT + at) : [Number(given.port)];
  const near = isLoopback(host) || (ports.length > 1 && !isWildcard(host)) ? host : '127.0.0.1';
  const seeds = given.seeds ?? ports.map((port) => formatAddress({ host: near, port }));
  if (!Array.isArray(seeds) || !seeds.every((seed) => typeof seed === 'string' && findAddress(seed) !== undefined))
    throw new SettingsError(`seeds: expected a list such as ['10.0.0.6:7600'], got ${JSON.stringify(seeds)}`);
  const { replaceMs } = given;
  if (replaceMs !== undefined && !(Number.isSafeInteger(replaceMs) && replaceMs > 0))
    throw new SettingsError(`replaceMs: expected a whole number above 0, got ${inspect(replaceMs)}`);
  const { env, seal } = await surroundings(given, host);
  const far = seeds.find((seed) => !isLoopback(findAddress(seed)!.host));
  if (given.host === undefined && far !== undefined)
    env.log.warn(`this process listens on ${host} alone, where ${far} cannot reach it from another machine: say host`);
  if (seal === undefined && given.cluster === undefined && !isLoopback(host))
    env.log.warn(
      'without a key or a name, this application mixes with any such one that gets an address of its dead: say cluster, the same in all, and beside nodes their clusterToken',
    );
  if (given.advertise === undefined) warnOfNoAddress(env.log, host, advertised(given, host, 0).host, seeds);
  let disk: StoreDisk | undefined;
  try {
    const directories = await placesOf(env, given.dataDir, cluster);
    const holders = await holdersOf(env.disk, directories);
    if (directories.length > 0)
      disk = await StoreDisk.open(env, {
        cluster,
        directories,
        enter: (place) => enter(env, place),
        onTaken: (place) => noteHolder(env.disk, place, STARTING),
      });
    const common = { cluster, seeds, seal, disk, zone: given.zone, replaceMs };
    const node = await startAtOneOf(lastFirst(ports, disk?.lastName), (port) =>
      DataNode.start(env, { ...common, listen: { host, port }, advertise: advertised(given, host, port) }),
    );
    if (disk === undefined) return sharing(node, env);
    const later = directories.slice(0, directories.indexOf(disk.path));
    const company = { cluster, isExpected: given.seeds === undefined ? ports.length > 1 : seeds.length > 0 };
    if (await hasMissedPlace(env, node, later, company)) {
      await sharing(node, env).stop();
      return startWithoutCore(given);
    }
    const left = new LeftPlaces(env, cluster, disk, node, directories);
    await left.adopt(holders);
    // A disk that fails says so by its log.
    await noteHolder(env.disk, disk.path, node.address).catch(() => {});
    await awaitFellows(env, node, holders, company);
    return sharing(node, env, left, await noteUse(env, disk.path, node));
  } catch (error) {
    await disk?.close();
    env[Symbol.dispose]();
    if (!isTaken(error)) throw error;
    const advice =
      given.port === undefined
        ? `so are the ${PORTS - 1} ports before it: say port and seeds`
        : 'each process of one machine needs a port of its own, and finds one where port is left out';
    throw new NetError('address-in-use', `${error.message}; ${advice}`, { cause: error });
  }
}

/** Both often come from variables that are not set. A port may be the text of one. */
function checkPlace({ port, advertise }: SharingNodeSettings): void {
  if (port !== undefined && findAddress(`host:${port}`) === undefined)
    throw new SettingsError(`port: expected a whole number from 0 to 65535, got ${inspect(port)}`);
  if (advertise === undefined) return;
  const isHost = typeof advertise === 'string' && (/^[^:\s]+$/.test(advertise) || isIPv6(advertise));
  if (!isHost && findAddress(String(advertise)) === undefined)
    throw new SettingsError(`advertise: expected a host, or host:port, got ${inspect(advertise)}`);
}

const isTaken = (error: unknown): error is NetError => error instanceof NetError && error.code === 'address-in-use';

async function placesOf(env: Env, dataDir: string | undefined, cluster: string): Promise<string[]> {
  if (dataDir === undefined) return [];
  if (typeof dataDir !== 'string' || dataDir === '')
    throw new SettingsError(
      `dataDir: expected the name of a directory, got ${(dataDir as unknown) instanceof URL ? 'a URL: take fileURLToPath()' : JSON.stringify(dataDir)}`,
    );
  return placesIn(env.disk, realDirectory(dataDir), cluster);
}

/** Under the port that it had, a process has its partitions at once. */
function lastFirst(ports: readonly number[], lastName: string | undefined): readonly number[] {
  const last = lastName === undefined ? undefined : findAddress(lastName)?.port;
  return [...ports].sort((a, b) => Number(b === last) - Number(a === last));
}

async function surroundings(
  given: SharingNodeSettings,
  host: string,
): Promise<{ readonly env: NodeEnv; readonly seal: SharedKeys | undefined }> {
  const { insecure, logLevel = 'warn', logFormat = 'pretty' } = given;
  // No write on the application's thread, which would stand still with a disk that hangs.
  const env = createNodeEnv({ log: { level: logLevel, format: logFormat }, slowSyncMs: 0 });
  try {
    const keys = await openKeys(keysOf(given), env.log);
    if (keys !== undefined && ('bun' in process.versions || 'deno' in process.versions))
      env.log.warn(
        'Bun and Deno make no connections with a key, so this process will share nothing: run it with Node.js',
      );
    if (keys !== undefined) return { env: env.secured(keys), seal: keys };
    if (isLoopback(host) || insecure === true) return { env, seal: undefined };
    throw new SettingsError(
      `host ${host} is beyond this machine, and everybody who reaches it could take part: give all processes the same key (\`keyFile\` or \`key\`; quorate data-key makes one), or say \`insecure: true\` in a network that is trusted`,
    );
  } catch (error) {
    env[Symbol.dispose]();
    throw error;
  }
}

/** What code says wins over the environment. */
function keysOf({ key, keyFile }: SharingNodeSettings): GivenKeys {
  if (key !== undefined || keyFile !== undefined) return { keys: key, file: keyFile };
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
