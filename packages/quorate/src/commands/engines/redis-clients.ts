/** A client of the Redis at an address; of the whole cluster, when that server is a node of one. */
import { ConnectionClosedError, type EngineTls } from './engine-tls.ts';

/** As JavaScript has them: their types are not installed everywhere. */
// biome-ignore lint/suspicious/noExplicitAny: whichever client the application has
export type Module = any;

interface Connected {
  readonly client: Module;
  close(): unknown;
}

/** Every user may say `HELLO`. Servers before 6.2 do not know it without arguments. */
const isNode = (hello: Promise<unknown>): Promise<boolean> =>
  hello.then(
    (said) => /"mode"[,:]"cluster"/.test(JSON.stringify(said)),
    () => false,
  );

function databaseOf(url: URL): number {
  const text = url.pathname.slice(1) || (url.searchParams.get('db') ?? '');
  if (!/^\d*\/?$/.test(text)) throw new Error('Redis: the database in the address must be a number');
  return Number(text.replace('/', ''));
}

export async function withIoredis(library: Module, url: URL, timeoutMs: number, given?: EngineTls): Promise<Connected> {
  const db = databaseOf(url);
  // Before 5.2.5 it has no name.
  const Redis = library.Redis ?? library.default;
  const settings = { connectTimeout: timeoutMs, retryStrategy: () => null, ...(given && { tls: given }) };
  const one = await ready(new Redis(url.href, settings), timeoutMs);
  if (!(await isNode(inTime(one.client.call('hello'), timeoutMs)))) return one;
  one.close();
  const { host, port, username, password, tls, connectTimeout, keyPrefix } = one.client.options;
  const redisOptions = { username, password, db, connectTimeout, ...(tls && { tls: given ?? {} }) };
  // Certificates are made out to names, which it would otherwise replace by their addresses.
  const dnsLookup = (name: string, done: (error: null, name: string) => void): void => done(null, name);
  // The ready check asks any node, also one that is down and has nothing of ours.
  const options = { redisOptions, keyPrefix, dnsLookup, enableReadyCheck: false, clusterRetryStrategy: () => null };
  return ready(new library.Cluster([{ host, port }], options), timeoutMs);
}

async function ready(client: Module, timeoutMs: number): Promise<Connected> {
  client.on('error', () => {});
  // Later it only says that the connection is closed, and no more why.
  const isReady = new Promise<void>((resolve, reject) => {
    client.once('ready', resolve);
    // A cluster has what its node has said within its own error.
    client.once('error', (error: Error & { lastNodeError?: Error }) =>
      reject(new Error(`Redis: ${(error.lastNodeError ?? error).message}`)),
    );
    client.once('end', () => reject(new ConnectionClosedError('Redis: the connection was closed')));
  });
  await inTime(isReady, timeoutMs).catch((error: unknown) => {
    // After a refused SELECT it is still open, and would keep the process from ending.
    client.disconnect();
    throw error;
  });
  return { client, close: () => client.disconnect() };
}

export async function withNodeRedis(
  library: Module,
  address: URL,
  timeoutMs: number,
  tls?: EngineTls,
): Promise<Connected> {
  // It goes by the scheme.
  const url = tls === undefined ? address : new URL(address.href.replace(/^redis:/, 'rediss:'));
  const socket = { connectTimeout: timeoutMs, reconnectStrategy: false, ...tls };
  const keyPrefix = url.searchParams.get('keyPrefix') || undefined;
  const database = databaseOf(url);
  const client = library.createClient({ url: url.href, socket, database, keyPrefix });
  // It would list the keys of another.
  if (keyPrefix !== undefined && client._keyPrefix === undefined)
    throw new Error('this version of the package redis has no keyPrefix: install a later one, or ioredis');
  const one = await connected(client, timeoutMs);
  if (!(await isNode(inTime(one.client.sendCommand(['HELLO']), timeoutMs)))) return one;
  await one.close();
  const defaults = {
    database,
    ...(url.username !== '' && { username: decodeURIComponent(url.username) }),
    ...(url.password !== '' && { password: decodeURIComponent(url.password) }),
    socket: { ...socket, tls: url.protocol === 'rediss:' },
  };
  return connected(library.createCluster({ rootNodes: [{ url: url.href }], defaults, keyPrefix }), timeoutMs);
}

async function connected(client: Module, timeoutMs: number): Promise<Connected> {
  // A cluster only rejects with "unavailable", and tells here what its node has said.
  let said: unknown;
  client.on('error', (error: unknown) => {
    said ??= error;
  });
  const close = (): unknown => (client.destroy === undefined ? client.disconnect() : client.destroy());
  await inTime(client.connect(), timeoutMs).catch(async (error: unknown) => {
    const reason = said ?? error;
    if (client.isOpen) await close();
    throw reason;
  });
  return { client, close };
}

/** `connectTimeout` ends when the system has accepted, which it does for a server that stands still too. */
function inTime<T>(answer: Promise<T>, timeoutMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`Redis: no answer within ${timeoutMs} ms`)), timeoutMs);
    answer.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
