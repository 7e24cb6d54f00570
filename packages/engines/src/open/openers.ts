/** Creates the client and the coordinator for each scheme. A backend's code is loaded only if the URL names it. */
import { reasonOf } from '@quorate/patterns/base';
import { certificateFault } from '../backends/net/certificates.ts';
import { EngineError, isEngineError } from '../runtime/errors/engine-error.ts';
import { type Access, type ClusterAddress, type CommandAccess, installed, type Opened } from './access.ts';
import { withMysql2 } from './mysql-client.ts';
import { withPg, withPostgresJs } from './postgres-clients.ts';
import { QueryTimeout } from './query-timeout.ts';
import { isSentinel } from './redis-address.ts';
import { withIoredis, withNodeRedis } from './redis-clients.ts';
import { redisTls } from './tls-parameters.ts';
import { hostsOf, OpenError, splitParameters, sqlitePathOf, userOf } from './url.ts';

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

/** Ignoring a path or a parameter would use another application's data, or none. */
function refusePath({ protocol, pathname, search }: URL): void {
  if (search !== '')
    throw new OpenError(
      `the backend URL does not accept parameters after ${protocol}//host: separate applications with the option prefix`,
    );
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

/** A short command ends by its own timeout. */
function queryTimeoutOf({ command, timeoutMs }: Access, given: string | undefined): QueryTimeout {
  return new QueryTimeout(given ?? (command && (command.isLongRunning ? Math.min(timeoutMs, 2 ** 31 - 1) : 0)));
}

async function openPostgres(access: Access): Promise<Opened> {
  const { prefix, command, options } = access;
  refuseTls(access, 'sslmode=verify-full&sslrootcert=FILE');
  const [{ postgres }, { SCHEMA_PARAMETERS, schemaIn, setUrlSchema }] = await Promise.all([
    import('../backends/postgres/index.ts'),
    import('../backends/postgres/url-schema.ts'),
  ]);
  const [name, library] = installed(['pg', 'postgres']);
  if (name === 'pg') expectOneHost(access.url, 'with the pg package');
  // postgres.js reads the parameter itself, in seconds.
  const { url, own } = splitParameters(access.url, [
    ...SCHEMA_PARAMETERS,
    ...(name === 'pg' ? ['query_timeout', 'search_path'] : []),
  ]);
  const urlSchema = prefix === undefined ? schemaIn(Object.entries(own)) : undefined;
  const timeout = queryTimeoutOf(access, own['query_timeout']);
  const { client, close } = (name === 'pg' ? withPg : withPostgresJs)(
    library,
    { ...access, url, prefix: prefix ?? urlSchema },
    timeout,
  );
  setUrlSchema(client, urlSchema);
  // Prepared statements bypass `pool.query()`, where a command limits how long the server waits for a table lock.
  const prepares = command && { prepares: false };
  const schema = prefix !== undefined && { schema: prefix };
  return { shared: timeout.exemptPrepare(postgres(client, { ...options, ...prepares, ...schema })), close };
}

function redisFailure(cause: unknown, url: URL): EngineError {
  if (isEngineError(cause)) return cause;
  const fault = certificateFault('Redis', url.host, Object(cause).cause ?? cause);
  return fault ?? new EngineError('unavailable', reasonOf(cause), { outcome: 'not-applied', cause });
}

async function openRedis({ url: given, prefix, timeoutMs, command, options, ...access }: Access): Promise<Opened> {
  const { url: withTls, own } = splitParameters(given, ['eviction', 'persistence']);
  const { url, tls: files } = redisTls(withTls);
  if (!isSentinel(url))
    expectOneHost(url, 'for Redis; for a cluster, use any node, and for Sentinel redis+sentinel://');
  const { redis } = await import('../backends/redis/index.ts');
  const [name, library] = installed(['ioredis', 'redis']);
  const tls = (files ?? access.tls) && { ...files, ...access.tls };
  const settings = { url, timeoutMs, tls, reconnects: command?.isLongRunning ?? true };
  const connect = () =>
    (name === 'ioredis' ? withIoredis : withNodeRedis)(library, settings).catch((cause: unknown) =>
      Promise.reject(redisFailure(cause, url)),
    );
  const main = await connect();
  let subscriber: typeof main | undefined;
  const close = (): Promise<unknown> => Promise.allSettled([main, subscriber].map(async (each) => each?.close()));
  try {
    // A command waits for no work, and stores nothing that eviction could lose.
    if (command === undefined) subscriber = await connect();
    const defaults = subscriber === undefined ? { eviction: 'accept' as const } : { subscriber: subscriber.client };
    const { singleWriter: _, ...risks } = access.risks;
    const shared = redis(main.client, {
      ...options,
      ...defaults,
      ...own,
      ...risks,
      ...(prefix !== undefined && { prefix }),
    });
    return { shared, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function openMysql(access: Access): Promise<Opened> {
  const { prefix, options } = access;
  const { url, own } = splitParameters(access.url, ['singleWriter', 'query_timeout']);
  const singleWriter = access.risks.singleWriter ?? own['singleWriter'] === 'true';
  refuseTls(access, 'ssl-ca=FILE');
  expectOneHost(url, 'for MySQL');
  const { mysql } = await import('../backends/mysql/index.ts');
  const [, library] = installed(['mysql2/promise']);
  const timeout = queryTimeoutOf(access, own['query_timeout']);
  const pool = withMysql2(library, { ...access, url }, timeout);
  const shared = mysql(pool, { ...options, singleWriter, ...(prefix !== undefined && { database: prefix }) });
  return { shared: timeout.exemptPrepare(shared), close: () => pool.end() };
}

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
  'redis+sentinel:': openRedis,
  'rediss+sentinel:': openRedis,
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
