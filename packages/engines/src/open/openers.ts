/** Creates the client and the coordinator for each scheme. A backend's code is loaded only if the URL names it. */
import { reasonOf } from '@quorate/patterns/base';
import { EngineError, isEngineError } from '../runtime/errors/engine-error.ts';
import { type Access, type ClusterAddress, type CommandAccess, installed, type Opened } from './access.ts';
import { uriForMysql2 } from './mysql-uri.ts';
import { withPg, withPostgresJs } from './postgres-clients.ts';
import { withIoredis, withNodeRedis } from './redis-clients.ts';
import { OpenError, parseBackendUrl, sqlitePathOf } from './url.ts';

function expectOneHost({ host }: URL, where: string): void {
  if (host.includes(',')) throw new OpenError(`the backend URL takes one address ${where}`);
}

/** Ignoring the option could send a password unencrypted. */
function refuseTls({ url, tls }: Access, example: string): void {
  if (tls !== undefined)
    throw new OpenError(
      `the option tls does not apply to ${url.protocol}//: configure TLS in the URL, as in ?${example}`,
    );
}

/** Ignoring the path would use another application's data, or none. */
function refusePath({ protocol, pathname }: URL): void {
  if (pathname.length > 1)
    throw new OpenError(`the backend URL does not accept a path after ${protocol}//host: pass it as the option prefix`);
}

function refuseServerOptions({ url, prefix, tls }: Access): void {
  if ((prefix ?? tls) !== undefined)
    throw new OpenError(`the option ${prefix === undefined ? 'tls' : 'prefix'} does not apply to ${url.protocol}`);
}

async function openMemory(access: Access): Promise<Opened> {
  refuseServerOptions(access);
  const { memory } = await import('../backends/memory/index.ts');
  return { shared: memory(access.options) };
}

async function openSqlite(access: Access): Promise<Opened> {
  refuseServerOptions(access);
  const { sqlite } = await import('../backends/sqlite/index.ts');
  const { synchronous = 'full', ...others } = Object.fromEntries(access.url.searchParams);
  if ((synchronous !== 'full' && synchronous !== 'normal') || Object.keys(others).length > 0)
    throw new OpenError('the backend URL accepts only ?synchronous=full or ?synchronous=normal after a SQLite file');
  return { shared: sqlite(sqlitePathOf(access.url), { ...access.options, synchronous }) };
}

async function openPostgres(access: Access): Promise<Opened> {
  const { url, prefix, command, options } = access;
  refuseTls(access, 'sslmode=verify-full&sslrootcert=FILE');
  const { postgres } = await import('../backends/postgres/index.ts');
  const [name, library] = installed(['pg', 'postgres']);
  if (name === 'pg') expectOneHost(url, 'with the pg package');
  const { client, close } = (name === 'pg' ? withPg : withPostgresJs)(library, access);
  // Prepared statements bypass `pool.query()`, where a command limits how long the server waits for a table lock.
  const prepares = command && { prepares: false };
  const schema = prefix !== undefined && { schema: prefix };
  return { shared: postgres(client, { ...options, ...prepares, ...schema }), close };
}

/** Separates the parameters that are options of Quorate from those that the driver reads. */
function splitParameters(given: URL, names: readonly string[]): { url: URL; own: Record<string, string> } {
  const own = Object.fromEntries([...given.searchParams].filter(([name]) => names.includes(name)));
  if (Object.keys(own).length === 0) return { url: given, own };
  const others = new URLSearchParams([...given.searchParams].filter(([name]) => !names.includes(name)));
  return { url: parseBackendUrl(`${given.href.split('?')[0]}?${others}`), own };
}

async function openRedis({ url: given, prefix, timeoutMs, tls, command, options }: Access): Promise<Opened> {
  const { url, own } = splitParameters(given, ['eviction', 'persistence']);
  expectOneHost(url, 'for Redis; for a cluster, use any node');
  const { redis } = await import('../backends/redis/index.ts');
  const [name, library] = installed(['ioredis', 'redis']);
  const connecting = (name === 'ioredis' ? withIoredis : withNodeRedis)(
    library,
    url,
    timeoutMs,
    tls,
    command?.isLongRunning ?? true,
  );
  const { client, close } = await connecting.catch((cause: unknown) => {
    throw isEngineError(cause)
      ? cause
      : new EngineError('unavailable', reasonOf(cause), { outcome: 'not-applied', cause });
  });
  // A command stores nothing that eviction could lose.
  const eviction = command && { eviction: 'accept' as const };
  return { shared: redis(client, { ...options, ...eviction, ...own, ...(prefix !== undefined && { prefix }) }), close };
}

async function openMysql(access: Access): Promise<Opened> {
  const { prefix, timeoutMs, command, options } = access;
  const { url, own } = splitParameters(access.url, ['singleWriter']);
  const singleWriter = own['singleWriter'] === 'true';
  refuseTls(access, 'ssl-ca=FILE');
  expectOneHost(url, 'for MySQL');
  const { mysql } = await import('../backends/mysql/index.ts');
  const [, library] = installed(['mysql2/promise']);
  const pool = library.createPool({
    uri: uriForMysql2(url),
    connectTimeout: timeoutMs,
    ...(command && { connectionLimit: 2 }),
  });
  // A session that is waiting for a table lock does not notice that its client has gone, so let the server time it out.
  if (command !== undefined)
    pool.on('connection', (connection: { query(text: string, done: () => void): void }) =>
      connection.query(
        `set lock_wait_timeout = cast(least(@@lock_wait_timeout, ${Math.ceil(timeoutMs / 1000) + 1}) as unsigned)`,
        () => {},
      ),
    );
  return {
    shared: mysql(pool, { ...options, singleWriter, ...(prefix !== undefined && { database: prefix }) }),
    close: () => pool.end(),
  };
}

/** Splits the comma-separated hosts of a URL into `host:port` strings, adding the default port where needed. */
const hostsOf = ({ host }: URL, port: number): string[] =>
  host.split(',').map((each) => (/:\d+$/.test(each) ? each : `${each}:${port}`));

const userOf = ({ username, password }: URL): { username?: string; password?: string } =>
  username === '' ? {} : { username: decodeURIComponent(username), password: decodeURIComponent(password) };

/** Builds the options that the etcd, Consul and ZooKeeper backends have in common. */
function commonOptions({ url, prefix, options, ...access }: Access, port: number, schemes: readonly [string, string]) {
  refusePath(url);
  const tls = access.tls ?? (url.protocol.endsWith('s:') ? {} : undefined);
  const endpoints = hostsOf(url, port).map((host) => `${schemes[tls === undefined ? 0 : 1]}${host}`);
  return { ...options, endpoints, ...(prefix !== undefined && { prefix }), ...(tls && { tls }) };
}

const HTTP = ['http://', 'https://'] as const;

async function openEtcd(access: Access): Promise<Opened> {
  const { etcd } = await import('../backends/etcd/index.ts');
  return { shared: etcd({ ...commonOptions(access, 2379, HTTP), ...userOf(access.url) }) };
}

async function openConsul(access: Access): Promise<Opened> {
  const { consul } = await import('../backends/consul/index.ts');
  const token = decodeURIComponent(access.url.password || access.url.username);
  return { shared: consul({ ...commonOptions(access, 8500, HTTP), ...(token !== '' && { token }) }) };
}

async function openZooKeeper(access: Access): Promise<Opened> {
  const { zookeeper } = await import('../backends/zookeeper/index.ts');
  const { username, password } = userOf(access.url);
  const digest = username === undefined ? {} : { digest: `${username}:${password}` };
  return { shared: zookeeper({ ...commonOptions(access, 2181, ['', '']), ...digest }) };
}

async function connectToCluster(
  address: ClusterAddress,
  { tls }: Access,
): ReturnType<CommandAccess['connectToCluster']> {
  const [{ connect }, { Credentials, createNodeEnv }] = await Promise.all([
    import('@quorate/cluster/client'),
    import('@quorate/env/node'),
  ]);
  const env = createNodeEnv({ restsWhenIdle: true });
  if (tls === undefined) return connect({ ...address, env });
  const { ca, cert, key, servername } = tls;
  const credentials = await Credentials.open({ ca, cert, key, names: servername === undefined ? [] : [servername] });
  return connect({ ...address, env: env.secured(credentials) });
}

async function openQuorate(access: Access): Promise<Opened> {
  const { url, prefix, timeoutMs, command, options } = access;
  refusePath(url);
  const { quorate } = await import('../backends/quorate/index.ts');
  const { username: user, password } = userOf(url);
  const address = { endpoints: hostsOf(url, 7410), timeoutMs, ...(user && password ? { user, password } : {}) };
  const client = await (command?.connectToCluster(address) ?? connectToCluster(address, access));
  return {
    shared: quorate(client, { ...options, ...(prefix !== undefined && { prefix }) }),
    close: () => client.close(),
  };
}

/** By the schemes that `parseBackendUrl` returns. */
export const OPENERS: Readonly<Record<string, (access: Access) => Promise<Opened>>> = {
  'memory:': openMemory,
  'sqlite:': openSqlite,
  'postgres:': openPostgres,
  'postgresql:': openPostgres,
  'redis:': openRedis,
  'rediss:': openRedis,
  'mysql:': openMysql,
  'mariadb:': openMysql,
  'etcd:': openEtcd,
  'etcds:': openEtcd,
  'consul:': openConsul,
  'consuls:': openConsul,
  'zookeeper:': openZooKeeper,
  'zookeepers:': openZooKeeper,
  'quorate:': openQuorate,
};
