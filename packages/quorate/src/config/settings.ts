/**
 * A node's settings, one table: each key can stand in the configuration file, as a flag and as an environment variable. The
 * flag wins over the variable, the variable over the file, the file over the default.
 */

import { readFileSync } from 'node:fs';
import { findAddress, isLoopback } from '@quorate/cluster/client';
import { isSite } from '@quorate/gateways/http';
import { hintFor, objectionToNames } from '@quorate/patterns/base';
import { COMPACTION_MODES, type CompactionMode, historyLimits } from './auto-compaction.ts';
import { SettingsError } from './settings-error.ts';
import { type TlsSettings, tlsOptionsOf } from './tls-settings.ts';
import { parseTypedJson, type TypedJson, TypedJsonError, textOf } from './typed-json.ts';

/** How the keys of Redis begin that the core keeps, unless the node is told otherwise. */
export const CONSISTENT_PREFIXES: readonly string[] = ['consistent:'];

/** What `quorate serve` and `startNode` need to know. */
export interface NodeSettings extends TlsSettings {
  /** Unique within the cluster; the node's identity is derived from it and the cluster. */
  readonly name: string;
  /** One directory per node. */
  readonly dataDir: string;
  /** The address that everything listens on. */
  readonly host: string;
  /** Native protocol, for peers and clients. */
  readonly port: number;
  /** HTTP: health, readiness, status, metrics. */
  readonly httpPort: number;
  /** etcd v3. */
  readonly etcdPort: number;
  /** Data that needs no leader, among the nodes: TCP and UDP. Undefined: this node has no part in it. */
  readonly dataPort: number | undefined;
  /** Data ports of some of the other nodes: `host:port`. */
  readonly dataSeeds: readonly string[];
  /**
   * Encrypts what is said on the data ports, and lets in whoever has it: the same on all nodes, as `quorate data-key` makes it. Of several the first encrypts, and all are
   * accepted.
   */
  readonly dataKey: readonly string[];
  /** A file with such keys, one a line. Default: `data.key` in the directory `tls`, if it is there. */
  readonly dataKeyFile: string | undefined;
  /** For stores with `replicas`: how long a process must be away until others take its place. */
  readonly replaceMs: number;
  /** For clients of Redis; needs `dataPort`. */
  readonly redisPort: number | undefined;
  /** What those of its keys begin with that the core keeps: only one client changes them at a time. Must be the same on all nodes. */
  readonly redisConsistent: readonly string[];
  /** All founding members: name to `host:port` of the native protocol. Must be the same on each of them. */
  readonly initialCluster: Readonly<Record<string, string>>;
  /** Keeps clusters with the same members apart. */
  readonly clusterToken: string;
  /** Native addresses of an existing cluster that this node was added to. Then `initialCluster` is not used. */
  readonly join: readonly string[];
  /** What the others are told to connect to, when it is not `host:port`. */
  readonly advertise: string | undefined;
  /** Allows listening beyond this machine without TLS and authentication. */
  readonly insecure: boolean;
  /** Origins and host names whose web pages may use the HTTP ports, besides their own. `*`: all. */
  readonly allowedSites: readonly string[];
  /** The version of etcd that etcd's clients are told: some ask only for what came with it. Default: `ETCD_VERSION` of `quorate/gateways/etcd`. */
  readonly etcdVersion: string | undefined;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly reads: 'index' | 'lease';
  /** Log entries behind the last snapshot that bring on the next one. */
  readonly snapshotEntries: number;
  /** Bytes of keys, values and bookkeeping above which writes are refused. */
  readonly quotaBytes: number;
  /** Clients that may be connected to each port at the same time. */
  readonly connectionsMax: number;
  /** By what history is compacted: its age, or the number of revisions. */
  readonly autoCompactionMode: CompactionMode;
  /**
   * How much history is kept: a time (`1h`, `30m`; a bare number is of hours), or in mode `revision` a number of revisions. `0`: all of it, as long as
   * the quota has room. Default `1h`, or 100,000 revisions.
   */
  readonly autoCompactionRetention: string | undefined;
  /** File for who changed what, one JSON object a line; `-` for standard output. */
  readonly auditLog: string | undefined;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  readonly logFormat: 'pretty' | 'json';
}

const PORT_MAX = 65_535;

type Kind =
  | 'text'
  /** Blanks around it are a part of it. */
  | 'exact'
  | 'port'
  | 'count'
  | 'bytes'
  | 'flag'
  | 'list'
  | 'names'
  | 'sites'
  | 'cluster'
  | 'retention'
  /** Of etcd. */
  | 'version'
  | readonly string[];

interface Setting {
  readonly kind: Kind;
  readonly help: string;
  /** Undefined: must be given. */
  readonly fallback: NodeSettings[keyof NodeSettings] | undefined;
  readonly optional?: boolean;
  /** What stands on a command line can be seen by all users of the machine: there is no flag. */
  readonly isSecret?: boolean;
}

export const settingTable: { readonly [K in keyof NodeSettings]: Setting } = {
  name: { kind: 'text', help: 'name of this node, unique within the cluster', fallback: undefined },
  dataDir: { kind: 'exact', help: 'directory of this node’s data', fallback: undefined },
  host: { kind: 'text', help: 'address to listen on', fallback: '127.0.0.1' },
  port: { kind: 'port', help: 'port of the native protocol, for peers and clients', fallback: 7410 },
  httpPort: { kind: 'port', help: 'port of health, status and metrics', fallback: 7411 },
  etcdPort: { kind: 'port', help: 'port of the etcd v3 API', fallback: 7412 },
  dataPort: {
    kind: 'port',
    help: 'port of data that needs no leader, TCP and UDP; without it this node has no part in that',
    fallback: undefined,
    optional: true,
  },
  dataSeeds: { kind: 'list', help: 'data ports of some of the others: host:port,…', fallback: [] },
  dataKey: { kind: 'names', help: 'keys that encrypt on the data port: key,…', fallback: [], isSecret: true },
  dataKeyFile: {
    kind: 'exact',
    help: 'file of the keys that encrypt on the data port, the same on all nodes (quorate data-key makes one)',
    fallback: undefined,
    optional: true,
  },
  replaceMs: {
    kind: 'count',
    help: 'how long a process is away until others get its part of stores with replicas, in milliseconds',
    fallback: 60_000,
  },
  redisPort: { kind: 'port', help: 'port for clients of Redis; needs dataPort', fallback: undefined, optional: true },
  redisConsistent: {
    kind: 'names',
    help: 'what keys of Redis begin with that the core keeps, for locks and the like: prefix,…',
    fallback: CONSISTENT_PREFIXES,
  },
  initialCluster: { kind: 'cluster', help: 'founding members: name=host:port,…', fallback: {} },
  clusterToken: { kind: 'exact', help: 'keeps clusters with the same members apart', fallback: 'quorate' },
  join: { kind: 'list', help: 'native addresses of the cluster to join: host:port,…', fallback: [] },
  advertise: { kind: 'text', help: 'host:port that others connect to', fallback: undefined, optional: true },
  insecure: { kind: 'flag', help: 'allow plain text beyond this machine, also beside TLS', fallback: false },
  tls: {
    kind: 'exact',
    help: 'directory with tls.crt, tls.key and ca.crt: TLS for all, with certificates (quorate certs makes them)',
    fallback: undefined,
    optional: true,
  },
  tlsCert: { kind: 'exact', help: 'file of the certificate, in place of tls.crt', fallback: undefined, optional: true },
  tlsKey: { kind: 'exact', help: 'file of its key, in place of tls.key', fallback: undefined, optional: true },
  tlsCa: {
    kind: 'exact',
    help: 'file of the trusted authorities, in place of ca.crt',
    fallback: undefined,
    optional: true,
  },
  tlsNames: {
    kind: 'names',
    help: 'names that the other nodes’ certificates are for, when these are not their addresses: name,…',
    fallback: [],
  },
  tlsMinVersion: { kind: ['1.2', '1.3'], help: 'lowest version of TLS', fallback: '1.2' },
  tlsAnyClient: { kind: 'flag', help: 'let in clients that show no certificate', fallback: false },
  allowedSites: {
    kind: 'sites',
    help: 'other sites whose web pages may use the HTTP ports: https://app.example,app.example,… or * for all',
    fallback: [],
  },
  etcdVersion: {
    kind: 'version',
    help: 'version of etcd that its clients are told, from 3.4.0 on (default 3.5.33)',
    fallback: undefined,
    optional: true,
  },
  electionTimeoutMs: { kind: 'count', help: 'shortest silence before an election, in milliseconds', fallback: 300 },
  heartbeatIntervalMs: { kind: 'count', help: 'between a leader’s heartbeats, in milliseconds', fallback: 60 },
  reads: { kind: ['index', 'lease'], help: 'how linearizable reads are confirmed', fallback: 'index' },
  snapshotEntries: { kind: 'count', help: 'log entries between snapshots', fallback: 50_000 },
  quotaBytes: { kind: 'bytes', help: 'size of the key space above which writes are refused', fallback: 2 * 1024 ** 3 },
  connectionsMax: { kind: 'count', help: 'clients connected to each port at the same time', fallback: 10_000 },
  autoCompactionMode: {
    kind: COMPACTION_MODES,
    help: 'by what history is compacted: age, or number of revisions',
    fallback: 'periodic',
  },
  autoCompactionRetention: {
    kind: 'retention',
    help: 'history that is kept: a time like 1h, or a number of revisions; 0 for all that the quota has room for (default 1h, or 100000 revisions)',
    fallback: undefined,
    optional: true,
  },
  auditLog: {
    kind: 'exact',
    help: 'file for who changed what, one JSON object a line; - for standard output',
    fallback: undefined,
    optional: true,
  },
  logLevel: { kind: ['debug', 'info', 'warn', 'error'], help: 'least level that is logged', fallback: 'info' },
  logFormat: { kind: ['pretty', 'json'], help: 'how log lines look', fallback: 'pretty' },
};

export const settingKeys: readonly (keyof NodeSettings)[] = Object.keys(settingTable) as (keyof NodeSettings)[];

/** `electionTimeoutMs` → `election-timeout-ms`. */
export const flagName = (key: string): string => key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
/** `electionTimeoutMs` → `QUORATE_ELECTION_TIMEOUT_MS`. */
export const variableName = (key: string): string => `QUORATE_${flagName(key).replaceAll('-', '_').toUpperCase()}`;

export interface SettingSources {
  /** Parsed command-line flags by key. */
  readonly flags: Readonly<Record<string, unknown>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file?: string | undefined;
}

/** Checks settings that an application gives as an object. Throws `SettingsError` naming the key that is wrong, unknown or missing. */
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

/** Merges and checks all sources. Throws `SettingsError` naming the offending key and its source. */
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

/** Kubernetes tells the pods of a service named `quorate`, or `quorate-redis`, where that is, in a variable that looks like a port of this node. */
function variableOf(key: keyof NodeSettings, environment: SettingSources['environment']): string | undefined {
  const value = environment[variableName(key)];
  return variableName(key).endsWith('_PORT') && /^(?:tcp|udp):\/\//.test(value ?? '') ? undefined : value;
}

/** Variables that nobody reads, though they look like those of settings, each with what may be meant. The environment holds other names that begin alike. */
export function misspeltVariables(environment: SettingSources['environment']): readonly string[] {
  const known = settingKeys.map(variableName);
  const strangers = Object.keys(environment).filter((name) => name.startsWith('QUORATE_') && !known.includes(name));
  return strangers.flatMap((name) => {
    // What they have in common does not make them alike.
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
      `${key} is missing: give --${flagName(key)}, ${variableName(key)}, or "${key}" in the configuration file`,
    );
  }
  return settingTable[key].fallback;
}

interface SettingsFile extends Pick<TypedJson, 'places'> {
  readonly values: Readonly<Record<string, unknown>>;
}

const NO_FILE: SettingsFile = { values: {}, places: new Map() };

function readSettingsFile(path: string): SettingsFile {
  let file: TypedJson;
  try {
    file = parseTypedJson(textOf(readFileSync(path)));
  } catch (cause) {
    const where = cause instanceof TypedJsonError ? `${path}, ${cause.place}` : path;
    throw new SettingsError(`cannot read the configuration file ${where}: ${(cause as Error).message}`, { cause });
  }
  const { value: parsed, places } = file;
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new SettingsError(`the configuration file ${path} must hold one JSON object`);
  }
  const unknown = objectionToNames(Object.keys(parsed), settingKeys, (name) => {
    return ` in ${path}, ${places.get(name)?.key}`;
  });
  if (unknown !== undefined) throw new SettingsError(unknown);
  return { values: parsed as Record<string, unknown>, places };
}

function parseSetting(kind: Kind, value: unknown, origin: string): unknown {
  const fail = (expected: string): never => {
    const hint = typeof kind === 'string' || typeof value !== 'string' ? '' : hintFor(value.trim(), kind);
    throw new SettingsError(`${origin}: expected ${expected}, got ${shown(value)}${hint}`);
  };
  const word = typeof value === 'string' ? value.trim().toLowerCase() : value;
  if (typeof kind !== 'string') {
    return kind.includes(word as string) ? word : fail(`one of ${kind.join(', ')}`);
  }
  switch (kind) {
    case 'text':
      return typeof value === 'string' && value.trim() !== '' ? value.trim() : fail('a text that is not empty');
    case 'exact':
      return typeof value === 'string' && value.length > 0 ? value : fail('a text that is not empty');
    case 'port': {
      const port = wholeNumber(value);
      return port >= 0 && port <= PORT_MAX ? port : fail('a port from 0 to 65535');
    }
    case 'count': {
      const count = wholeNumber(value);
      return count > 0 ? count : fail('a whole number above 0');
    }
    case 'bytes':
      return parseBytes(String(value)) ?? fail('a number of bytes, like 1048576, 512MiB or 2GiB');
    case 'flag':
      if (word === true || word === 'true' || word === '1') return true;
      return word === false || word === 'false' || word === '0' ? false : fail('true or false');
    case 'retention':
      return typeof value === 'string' || typeof value === 'number'
        ? String(value).trim().toLowerCase()
        : fail('a text or a number');
    case 'version':
      return /^3\.([4-9]|[1-9]\d)\.\d{1,3}$/.test(String(value).trim())
        ? String(value).trim()
        : fail('a version of etcd from 3.4.0 on, like 3.5.33');
    case 'list': {
      const items = itemsOf(value);
      return items.every(isAddress) ? items : fail('host:port addresses, separated by commas');
    }
    case 'names':
      return itemsOf(value);
    case 'sites': {
      const items = itemsOf(value);
      return items.every(isSite) ? items : fail('origins or host names, separated by commas, or *');
    }
    case 'cluster':
      return parseCluster(value) ?? fail('name=host:port pairs, separated by commas (in a file: an object)');
  }
}

/** In a file also an array. */
function itemsOf(value: unknown): string[] {
  const items = Array.isArray(value) ? value.map(String) : String(value).split(',');
  return items.map((item) => item.trim()).filter((item) => item !== '' || Array.isArray(value));
}

/** As JSON, where that says what it is: it has no words for `NaN`, and none at all for a bigint. */
function shown(value: unknown): string {
  return typeof value === 'number' || typeof value === 'bigint' ? String(value) : JSON.stringify(value);
}

export const isAddress = (text: string): boolean => findAddress(text) !== undefined;

/** NaN when it is none: an empty text, null and true are not numbers here, whatever `Number` makes of them. */
function wholeNumber(value: unknown): number {
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value) : value;
  return Number.isSafeInteger(number) ? (number as number) : Number.NaN;
}

function parseBytes(text: string): number | undefined {
  const match = /^(\d+)\s*(b|kib|mib|gib)?$/.exec(text.trim().toLowerCase());
  if (match === null) return undefined;
  const bytes = Number(match[1]) * { b: 1, kib: 1024, mib: 1024 ** 2, gib: 1024 ** 3 }[(match[2] ?? 'b') as 'b'];
  return Number.isSafeInteger(bytes) && bytes > 0 ? bytes : undefined;
}

function parseCluster(value: unknown): Record<string, string> | undefined {
  const pairs: [string, string][] =
    typeof value === 'object' && value !== null
      ? Object.entries(value).map(([name, address]) => [name, String(address)])
      : String(value)
          .split(',')
          .filter((pair) => pair.trim() !== '')
          .map((pair) => [pair.slice(0, pair.indexOf('=')), pair.slice(pair.indexOf('=') + 1)]);
  const trimmed = pairs.map(([name, address]): [string, string] => [name.trim(), address.trim()]);
  if (trimmed.some(([name, address]) => name === '' || !isAddress(address))) return undefined;
  const cluster = Object.fromEntries(trimmed);
  return Object.keys(cluster).length === pairs.length ? cluster : undefined;
}

/** `insecure`: how the caller allows it. */
function checkTogether(given: NodeSettings, insecure: string): NodeSettings {
  // In a URL an IPv6 address stands in brackets, and from there it is copied.
  const settings = { ...given, host: given.host.replace(/^\[(.*:.*)\]$/, '$1') };
  if (!isLoopback(settings.host) && !settings.insecure && tlsOptionsOf(settings) === undefined) {
    throw new SettingsError(
      `host ${settings.host} is reachable from other machines, and without certificates everybody there could read and write: give some (quorate certs makes them, tls names their directory), listen on 127.0.0.1, or say ${insecure} if the network is trusted`,
    );
  }
  if (settings.join.length === 0) {
    const own = settings.initialCluster[settings.name];
    if (own === undefined) {
      throw new SettingsError(
        `initialCluster must name this node, ${settings.name}: it names ${Object.keys(settings.initialCluster).join(', ') || 'nobody'} (or use join to enter an existing cluster)`,
      );
    }
  }
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = settings;
  if (historyLimits(mode, retention) === undefined) {
    const expected = mode === 'periodic' ? 'a time, like 30m, 1h or 0' : 'a number of revisions';
    throw new SettingsError(`autoCompactionRetention: expected ${expected}, got ${shown(retention)}`);
  }
  if (settings.heartbeatIntervalMs * 2 > settings.electionTimeoutMs) {
    throw new SettingsError(
      `heartbeatIntervalMs (${settings.heartbeatIntervalMs}) must be at most half of electionTimeoutMs (${settings.electionTimeoutMs})`,
    );
  }
  return settings;
}
