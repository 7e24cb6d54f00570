/**
 * Opens the engine named by `--engine URL`. The CLI has no database clients of its own, and loads those that the
 * application has installed.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Coordinator } from '@quorate/engines';
import { SettingsError } from '../../config/settings-error.ts';
import { type ClientTlsFlags, clientTlsOf } from '../../config/tls-settings.ts';
import { engineTlsOf, withTlsAdvice } from './engine-tls.ts';
import { uriForMysql2 } from './mysql-uri.ts';
import { withPg, withPostgresJs } from './postgres-clients.ts';
import { type Module, withIoredis, withNodeRedis } from './redis-clients.ts';

export interface OpenEngine {
  readonly shared: Coordinator<never>;
  close(): Promise<unknown> | unknown;
}

export interface EngineAccess {
  readonly url: URL;
  /** The schema or key prefix, if the application sets one. */
  readonly prefix: string | undefined;
  readonly timeoutMs: number;
  readonly tlsFlags?: ClientTlsFlags;
  /** Whether the command outlasts outages, so that its client must reconnect. */
  readonly isLongRunning?: boolean;
}

/** Where client packages are resolved: first in the current directory, then next to the CLI. */
const RESOLVE_FROM = [join(process.cwd(), 'package.json'), import.meta.url];

/** Imports the first of these packages that is installed, and returns its name and exports. */
export async function installed(
  names: readonly string[],
  origins: readonly string[] = RESOLVE_FROM,
): Promise<[string, Module]> {
  for (const origin of origins) {
    for (const name of names) {
      let path: string;
      try {
        path = createRequire(origin).resolve(name);
      } catch {
        continue;
      }
      const module = await import(pathToFileURL(path).href);
      return [name, Object.assign(() => {}, module.default, module, { default: module.default })];
    }
  }
  const [first, ...others] = names.map((name) => name.replace(/\/.*/, ''));
  const or = others.length === 0 ? '' : `, or ${others.join(' or ')}`;
  throw new SettingsError(
    `no client for this engine is installed: run npm install ${first}${or}, or run the command in your application's directory`,
  );
}

function expectOneHost({ host }: URL, where: string): void {
  if (host.includes(',')) throw new SettingsError(`--engine takes one address ${where}`);
}

async function openPostgres(access: EngineAccess): Promise<OpenEngine> {
  const { url, prefix } = access;
  const { postgres } = await import('@quorate/engines/postgres');
  const options = prefix === undefined ? {} : { schema: prefix };
  const [name, library] = await installed(['pg', 'postgres']);
  if (name === 'pg') expectOneHost(url, 'with the pg package');
  const { client, close } = (name === 'pg' ? withPg : withPostgresJs)(library, access);
  return { shared: postgres(client, options) as Coordinator<never>, close };
}

async function openRedis(access: EngineAccess): Promise<OpenEngine> {
  const { url, prefix, timeoutMs, tlsFlags = {}, isLongRunning } = access;
  expectOneHost(url, 'for Redis; for a cluster, use any node');
  const { redis } = await import('@quorate/engines/redis');
  const options = { eviction: 'accept' as const, ...(prefix !== undefined && { prefix }) };
  const [name, library] = await installed(['ioredis', 'redis']);
  const tls = engineTlsOf(tlsFlags);
  const { client, close } = await (name === 'ioredis' ? withIoredis : withNodeRedis)(
    library,
    url,
    timeoutMs,
    tls,
    isLongRunning,
  ).catch((error: unknown) => Promise.reject(withTlsAdvice(error, tls !== undefined || url.protocol === 'rediss:')));
  return { shared: redis(client, options), close };
}

async function openMysql({ url, prefix, timeoutMs }: EngineAccess): Promise<OpenEngine> {
  expectOneHost(url, 'for MySQL');
  const { mysql } = await import('@quorate/engines/mysql');
  const [, client] = await installed(['mysql2/promise']);
  const uri = uriForMysql2(url);
  const pool = client.createPool({ uri, connectionLimit: 2, connectTimeout: timeoutMs });
  // A session that is waiting for a table lock does not notice that its client has gone, so let the server time it out.
  pool.on('connection', (connection: { query(text: string, done: () => void): void }) =>
    connection.query(
      `set lock_wait_timeout = cast(least(@@lock_wait_timeout, ${Math.ceil(timeoutMs / 1000) + 1}) as unsigned)`,
      () => {},
    ),
  );
  const options = prefix === undefined ? {} : { database: prefix };
  return { shared: mysql(pool, options) as Coordinator<never>, close: () => pool.end() };
}

/** Splits the comma-separated hosts of a URL into `host:port` strings, adding the default port where needed. */
const hostsOf = ({ host }: URL, port: number): string[] =>
  host.split(',').map((each) => (/:\d+$/.test(each) ? each : `${each}:${port}`));

const userOf = ({ username, password }: URL): { username?: string; password?: string } =>
  username === '' ? {} : { username: decodeURIComponent(username), password: decodeURIComponent(password) };

/** Builds the options that the etcd, Consul and ZooKeeper engines have in common. */
function commonOptions({ url, prefix, tlsFlags = {} }: EngineAccess, port: number, schemes: readonly [string, string]) {
  const tls = engineTlsOf(tlsFlags) ?? (url.protocol.endsWith('s:') ? {} : undefined);
  const endpoints = hostsOf(url, port).map((host) => `${schemes[tls === undefined ? 0 : 1]}${host}`);
  return { endpoints, ...(prefix !== undefined && { prefix }), ...(tls && { tls }) };
}

const HTTP = ['http://', 'https://'] as const;

async function openEtcd(access: EngineAccess): Promise<OpenEngine> {
  const { etcd } = await import('@quorate/engines/etcd');
  return { shared: etcd({ ...commonOptions(access, 2379, HTTP), ...userOf(access.url) }), close: () => {} };
}

async function openConsul(access: EngineAccess): Promise<OpenEngine> {
  const { consul } = await import('@quorate/engines/consul');
  const token = decodeURIComponent(access.url.password || access.url.username);
  return { shared: consul({ ...commonOptions(access, 8500, HTTP), ...(token !== '' && { token }) }), close: () => {} };
}

async function openZooKeeper(access: EngineAccess): Promise<OpenEngine> {
  const { zookeeper } = await import('@quorate/engines/zookeeper');
  const { username, password } = userOf(access.url);
  const digest = username === undefined ? {} : { digest: `${username}:${password}` };
  return { shared: zookeeper({ ...commonOptions(access, 2181, ['', '']), ...digest }), close: () => {} };
}

async function openQuorate({ url, prefix, timeoutMs, tlsFlags = {} }: EngineAccess): Promise<OpenEngine> {
  const [{ quorate }, { connect }] = await Promise.all([
    import('@quorate/engines/quorate'),
    import('../../client/connect.ts'),
  ]);
  const { username: user, password } = userOf(url);
  const login = user && password ? { user, password } : {};
  const client = await connect({ endpoints: hostsOf(url, 7410), timeoutMs, ...login, tls: clientTlsOf(tlsFlags) });
  return { shared: quorate(client, prefix === undefined ? {} : { prefix }), close: () => client.close() };
}

const OPENERS: Readonly<Record<string, (access: EngineAccess) => Promise<OpenEngine>>> = {
  postgres: openPostgres,
  postgresql: openPostgres,
  redis: openRedis,
  rediss: openRedis,
  mysql: openMysql,
  mariadb: openMysql,
  etcd: openEtcd,
  etcds: openEtcd,
  consul: openConsul,
  consuls: openConsul,
  zookeeper: openZooKeeper,
  zookeepers: openZooKeeper,
  quorate: openQuorate,
};

/** Parses an engine URL. Errors never quote it, because it may contain a password. */
export function parseEngineUrl(given: string): URL {
  const text = given.replace(/^valkey(s?):/, 'redis$1:');
  const known = 'postgres, redis, mysql, etcd, consul, zookeeper or quorate';
  const scheme = /^([a-z]+):\/\//.exec(text)?.[1];
  if (scheme === undefined || OPENERS[scheme] === undefined)
    throw new SettingsError(`--engine must be a URL such as postgres://user@host/database, with the scheme ${known}`);
  // `URL` rejects a list of hosts with ports, and a user without a host (used with a socket in the query). Parse these
  // with a placeholder host, then restore the original.
  const [, before = '', hosts = '', after = ''] = /^([a-z]+:\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/s.exec(text) ?? [];
  if (/^:\d+$/.test(hosts))
    throw new SettingsError('--engine has a port but no host: for a PostgreSQL socket, use ?host=DIRECTORY&port=PORT');
  const isOdd = hosts.includes(',') || (hosts === '' && before.endsWith('@'));
  try {
    const url = new URL(isOdd ? `${before}others${after}` : text);
    decodeURIComponent(url.username + url.password);
    return isOdd ? Object.defineProperties(url, { host: { value: hosts }, href: { value: text } }) : url;
  } catch {
    throw new SettingsError('--engine is not a valid URL: in a password, encode @ : / # % as %40 %3A %2F %23 %25');
  }
}

export async function openEngine(access: EngineAccess): Promise<OpenEngine> {
  const { protocol, pathname } = access.url;
  // Ignoring the path would list another application's data, or nothing.
  if (/^(etcd|consul|zookeeper|quorate)/.test(protocol) && pathname.length > 1)
    throw new SettingsError(`--engine does not accept a path after ${protocol}//host: pass it as --prefix`);
  // Ignoring the flags could send the password unencrypted.
  if (/^(postgres|mysql|mariadb)/.test(protocol) && clientTlsOf(access.tlsFlags ?? {}) !== undefined) {
    const example = protocol.startsWith('postgres') ? 'sslmode=verify-full&sslrootcert=FILE' : 'ssl-ca=FILE';
    throw new SettingsError(`--tls does not apply to ${protocol}//: configure TLS in the URL, as in ?${example}`);
  }
  return OPENERS[protocol.slice(0, -1)]!(access);
}

/** Redacts the URL's secrets from an error message, because client libraries may quote their input. */
export function withoutSecrets(message: string, { protocol, username, password, searchParams }: URL): string {
  // Consul has no user names, so that part of the URL is a token.
  const written = [password, protocol.startsWith('consul') ? username : ''];
  const others = [...searchParams].flatMap(([name, value]) => (/pass|token|secret/i.test(name) ? [value] : []));
  const secrets = [...written, ...written.map((each) => decodeURIComponent(each)), ...others];
  return secrets.reduce((text, secret) => (secret === '' ? text : text.replace(patternOf(secret), '…')), message);
}

/**
 * A short secret is matched only as a whole word. Redacting it inside other words would garble the message and reveal
 * the secret.
 */
function patternOf(secret: string): RegExp {
  const literal = secret.replace(/[^\w\s]/g, '\\$&');
  return new RegExp(secret.length > 3 ? literal : `(?<![a-z\\d])${literal}(?![a-z\\d])`, 'g');
}
