/**
 * The directory of a `quorate dev` cluster. It holds `cluster.json`, and for each node a configuration file, a log file
 * and a data directory.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createNodeEnv, decodeText } from '@quorate/env/node';
import type { NodeSettings } from 'quorate/internal/config/node-settings';
import { SettingsError } from 'quorate/internal/config/settings-error';

export interface DevOptions {
  readonly nodes: number;
  readonly directory: string;
  readonly basePort: number;
  /** Delete the data of an earlier run. */
  readonly fresh: boolean;
  /** Use TLS, with certificates generated in the `tls` subdirectory. */
  readonly tls?: boolean;
  readonly etcdVersion?: string | undefined;
  /** Print the nodes' logs instead of writing them to files. */
  readonly verbose?: boolean;
  /** The script of an application to run on the cluster. */
  readonly app?: string | undefined;
}

export interface DevNode {
  readonly name: string;
  readonly host: string;
  readonly port: number;
  readonly httpPort: number;
  readonly etcdPort: number;
  readonly redisPort: number;
  readonly consulPort: number;
  readonly kvPort: number;
  /** Absent with TLS, because DNS cannot be encrypted. */
  readonly dnsPort?: number;
  readonly configFile: string;
  readonly logFile: string;
}

interface ClusterFile {
  readonly version: 1;
  readonly nodes: number;
  readonly basePort: number;
}

const HOST = '127.0.0.1';
const CLUSTER_FILE = 'cluster.json';
/** Matches what `quorate dev` creates: data directories, configuration files, logs and certificates. */
const OWN = /^(?:n[1-9]\d*(?:\.json(?:\.tmp)?|\.log)?|(?:app[12]|dashboard)\.log|tls)$/;
const PORT_MAX = 65_535;

/** Returns the port of a service (0 to 7) on a node (numbered from 1). */
const portOf = (basePort: number, ordinal: number, service: number): number => basePort + 10 * ordinal + service;

/**
 * Creates or reuses the cluster's directory, and writes the configuration files. Throws `SettingsError` if the options
 * do not match an earlier run.
 */
export function prepareDevCluster(options: DevOptions): readonly DevNode[] {
  const directory = resolve(options.directory);
  const clusterFile = join(directory, CLUSTER_FILE);
  const highest = portOf(options.basePort, options.nodes, 7);
  if (highest > PORT_MAX) {
    throw new SettingsError(
      `--base-port ${options.basePort}: node ${options.nodes} would listen on port ${highest}, but the highest port is ${PORT_MAX}`,
    );
  }
  if (options.fresh) removeCluster(directory, clusterFile);
  const shape: ClusterFile = { version: 1, nodes: options.nodes, basePort: options.basePort };
  if (existsSync(clusterFile)) checkShape(clusterFile, shape);
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  } catch (cause) {
    throw new SettingsError(`--data: cannot create ${directory}: ${(cause as Error).message}`, { cause });
  }
  const ordinals = Array.from({ length: options.nodes }, (_, at) => at + 1);
  const initialCluster = Object.fromEntries(
    ordinals.map((i) => [`n${i}`, `${HOST}:${portOf(options.basePort, i, 0)}`]),
  );
  const nodes = ordinals.map((ordinal) => writeNode(options, ordinal, initialCluster));
  writeFileAtomically(clusterFile, shape);
  return nodes;
}

/** Throws `SettingsError` if a node from an earlier run still holds its data directory. */
export async function expectStopped(given: string): Promise<void> {
  const directory = resolve(given);
  if (!existsSync(join(directory, CLUSTER_FILE))) return;
  using env = createNodeEnv({ log: { level: 'warn' } });
  for (const name of readdirSync(directory)) {
    const lock = join(directory, name, 'lock');
    if (!existsSync(lock)) continue;
    try {
      await using _ = await env.disk.lock(lock);
    } catch (cause) {
      throw new SettingsError(`--fresh: the cluster in ${directory} is running: ${(cause as Error).message}`, {
        cause,
      });
    }
  }
}

/** Removes only the files that this command created, and leaves anything else in the directory. */
function removeCluster(directory: string, clusterFile: string): void {
  if (existsSync(clusterFile)) {
    for (const name of readdirSync(directory)) if (OWN.test(name)) rmSync(join(directory, name), { recursive: true });
    rmSync(clusterFile);
  } else if (existsSync(directory)) {
    throw new SettingsError(
      `--fresh: ${directory} has no ${CLUSTER_FILE}, so it is not a dev cluster and was not deleted`,
    );
  }
}

function checkShape(clusterFile: string, wanted: ClusterFile): void {
  let found: Partial<ClusterFile>;
  try {
    found = (JSON.parse(decodeText(readFileSync(clusterFile))) ?? {}) as Partial<ClusterFile>;
  } catch (cause) {
    throw new SettingsError(`cannot read ${clusterFile}: ${(cause as Error).message}`, { cause });
  }
  for (const key of ['version', 'nodes', 'basePort'] as const) {
    if (found[key] === wanted[key]) continue;
    throw new SettingsError(
      `the cluster in ${clusterFile} has ${key} ${found[key]}, this run asks for ${wanted[key]}: use --${key === 'basePort' ? 'base-port' : key} ${found[key]}, another --data directory, or --fresh to delete it`,
    );
  }
}

function writeNode(
  { directory: given, basePort, tls, etcdVersion }: DevOptions,
  ordinal: number,
  initialCluster: Record<string, string>,
): DevNode {
  const directory = resolve(given);
  const name = `n${ordinal}`;
  const settings = {
    name,
    dataDir: join(directory, name),
    host: HOST,
    port: portOf(basePort, ordinal, 0),
    httpPort: portOf(basePort, ordinal, 1),
    etcdPort: portOf(basePort, ordinal, 2),
    initialCluster,
    dataPort: portOf(basePort, ordinal, 4),
    dataSeeds: Object.keys(initialCluster).map((_, i) => `${HOST}:${portOf(basePort, i + 1, 4)}`),
    redisPort: portOf(basePort, ordinal, 3),
    consulPort: portOf(basePort, ordinal, 6),
    kvPort: portOf(basePort, ordinal, 7),
    ...(tls === true ? { tls: join(directory, 'tls', name) } : { dnsPort: portOf(basePort, ordinal, 5) }),
    ...(etcdVersion === undefined ? {} : { etcdVersion }),
  } satisfies Partial<NodeSettings>;
  const configFile = join(directory, `${name}.json`);
  writeFileAtomically(configFile, settings);
  return { ...settings, configFile, logFile: join(directory, `${name}.log`) };
}

function writeFileAtomically(path: string, value: unknown): void {
  writeFileSync(`${path}.tmp`, `${JSON.stringify(value, null, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}
