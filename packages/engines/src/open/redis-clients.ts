/** Connects to a Redis server, to its whole cluster if it is a cluster node, or to the primary that Sentinels name. */
import { tooOld } from '../backends/support/drivers/driver-versions.ts';
import { EngineError } from '../runtime/errors/engine-error.ts';
import type { Module } from './access.ts';
import { followFailovers } from './node-redis-failover.ts';
import { databaseOf, isSentinel, loginOf, type RedisAccess, sentinelAddressOf } from './redis-address.ts';

const RECONNECT_MS = 500;
/** A server that leaves a command unanswered for this long counts as lost. */
const SILENT_MAX_MS = 5000;

interface Connected {
  readonly client: Module;
  close(): unknown;
}

/**
 * Detects cluster mode from the reply to `HELLO`, which every user may send. Servers before 6.2 reject it without
 * arguments.
 */
const isNode = (hello: Promise<unknown>): Promise<boolean> =>
  hello.then(
    (said) => /"mode"[,:]"cluster"/.test(JSON.stringify(said)),
    () => false,
  );

export async function withIoredis(library: Module, access: RedisAccess): Promise<Connected> {
  const { url, timeoutMs, tls: given, reconnects } = access;
  const { Redis } = library;
  if (Redis === undefined) throw tooOld('ioredis');
  const retryStrategy = (): number | null => (reconnects ? RECONNECT_MS : null);
  const silence = reconnects && { socketTimeout: SILENT_MAX_MS };
  const settings = {
    connectTimeout: timeoutMs,
    retryStrategy,
    ...silence,
    ...(reconnects && { reconnectOnError: (error: Error) => error.message.includes('READONLY') }),
    ...(given && { tls: given }),
  };
  if (isSentinel(url)) return ready(new Redis({ ...settings, ...ioredisSentinel(access) }), timeoutMs);
  const db = databaseOf(url);
  const one = await ready(new Redis(url.href, settings), timeoutMs);
  if (!(await isNode(inTime(one.client.call('hello'), timeoutMs)))) return one;
  one.close();
  const { host, port, username, password, tls, connectTimeout, keyPrefix } = one.client.options;
  const redisOptions = { username, password, db, connectTimeout, ...silence, ...(tls && { tls: given ?? {} }) };
  // Skip ioredis's DNS lookup, because certificates are issued for host names rather than IP addresses.
  const dnsLookup = (name: string, done: (error: null, name: string) => void): void => done(null, name);
  // The ready check queries a random node, which may be down even though it holds none of our keys.
  const options = { redisOptions, keyPrefix, dnsLookup, enableReadyCheck: false, clusterRetryStrategy: retryStrategy };
  return ready(new library.Cluster([{ host, port }], options), timeoutMs);
}

const tlsOf = ({ url, tls }: RedisAccess): RedisAccess['tls'] =>
  tls ?? (url.protocol.startsWith('rediss') ? {} : undefined);

function ioredisSentinel(access: RedisAccess): object {
  const { sentinels, name, database, login, sentinelLogin } = sentinelAddressOf(access.url);
  const tls = tlsOf(access);
  return {
    sentinels,
    name,
    db: database,
    ...login,
    sentinelUsername: sentinelLogin.username,
    sentinelPassword: sentinelLogin.password,
    keyPrefix: access.url.searchParams.get('keyPrefix') ?? '',
    // After a manual failover, the old primary accepts writes for many seconds, and then discards them.
    failoverDetector: access.reconnects,
    sentinelCommandTimeout: SILENT_MAX_MS,
    sentinelRetryStrategy: () => (access.reconnects ? RECONNECT_MS : null),
    ...(tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
  };
}

async function ready(client: Module, timeoutMs: number): Promise<Connected> {
  client.on('error', () => {});
  // Capture the first error. Later commands only report that the connection is closed, without the reason.
  const isReady = new Promise<void>((resolve, reject) => {
    client.once('ready', resolve);
    // A cluster client wraps the node's error in its own.
    client.once('error', (error: Error & { lastNodeError?: Error }) =>
      reject(new Error(`Redis: ${(error.lastNodeError ?? error).message}`, { cause: error.lastNodeError ?? error })),
    );
    client.once('end', () =>
      reject(
        new EngineError('unavailable', 'Redis: the connection was closed', {
          reason: 'connection-closed',
          outcome: 'not-applied',
        }),
      ),
    );
  });
  await inTime(isReady, timeoutMs).catch((error: unknown) => {
    // After a rejected SELECT the connection stays open, and would keep the process alive.
    client.disconnect();
    throw error;
  });
  return { client, close: () => client.disconnect() };
}

function nodeRedisSentinel(library: Module, access: RedisAccess): Module {
  const { url, timeoutMs } = access;
  if (url.searchParams.has('keyPrefix')) throw new EngineError('unsupported', 'Sentinel with keyPrefix needs ioredis');
  const { sentinels, name, database, login, sentinelLogin } = sentinelAddressOf(url);
  const tls = tlsOf(access);
  const socket = { connectTimeout: timeoutMs, ...(tls && { ...tls, tls: true }) };
  const client = library.createSentinel({
    name,
    sentinelRootNodes: sentinels,
    nodeClientOptions: { socket, database, ...login },
    sentinelClientOptions: { socket, ...sentinelLogin },
    passthroughClientErrorEvents: true,
  });
  // Unlike a single connection, this client does not reveal its database.
  return Object.assign(client, { options: { database } });
}

export async function withNodeRedis(library: Module, access: RedisAccess): Promise<Connected> {
  const { url: address, timeoutMs, tls, reconnects } = access;
  if (library.createSentinel === undefined) throw tooOld('redis');
  if (isSentinel(address)) return connected(nodeRedisSentinel(library, access), timeoutMs);
  // node-redis enables TLS according to the URL scheme.
  const url = tls === undefined ? address : new URL(address.href.replace(/^redis:/, 'rediss:'));
  const socket = { connectTimeout: timeoutMs, reconnectStrategy: reconnects && (() => RECONNECT_MS), ...tls };
  const keyPrefix = url.searchParams.get('keyPrefix') || undefined;
  const database = databaseOf(url);
  const client = library.createClient({ url: url.href, socket, database, keyPrefix });
  // A version that ignores `keyPrefix` would list another application's keys.
  if (keyPrefix !== undefined && client._keyPrefix === undefined)
    throw new EngineError(
      'unsupported',
      'this version of the redis package does not support keyPrefix: upgrade it, or install ioredis',
    );
  const one = await connected(client, timeoutMs);
  if (!(await isNode(inTime(one.client.sendCommand(['HELLO']), timeoutMs)))) {
    if (reconnects) followFailovers(client, SILENT_MAX_MS);
    return one;
  }
  await one.close();
  const defaults = { database, ...loginOf(url), socket: { ...socket, tls: url.protocol === 'rediss:' } };
  return connected(library.createCluster({ rootNodes: [{ url: url.href }], defaults, keyPrefix }), timeoutMs);
}

async function connected(client: Module, timeoutMs: number): Promise<Connected> {
  // A cluster client rejects with a generic "unavailable" error, and emits the node's own error as an event.
  let said: unknown;
  client.on('error', (error: unknown) => {
    said ??= error;
  });
  const close = (): unknown => client.destroy();
  await inTime(client.connect(), timeoutMs).catch(async (error: unknown) => {
    const reason = said ?? error;
    if (client.isOpen) await close();
    throw reason;
  });
  return { client, close };
}

/**
 * Applies a timeout to a response. `connectTimeout` covers only the TCP handshake, which succeeds even if the server
 * hangs.
 */
function inTime<T>(answer: Promise<T>, timeoutMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`Redis: no answer within ${timeoutMs} ms`)), timeoutMs);
    answer.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
