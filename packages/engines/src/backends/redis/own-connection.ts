/** A copy of one of the application's connections, on which a command may block. It never reconnects or resends. */
import type { IoredisClient, NodeRedisClient, RedisClient } from './client.ts';
import { ConnectionFaults } from './connection-faults.ts';
import { slotOfKey } from './queues/shard-tags.ts';

/** What a single connection of either library has. */
interface Single {
  readonly status?: string;
  readonly isReady?: boolean;
  readonly isOpen?: boolean;
  readonly stream?: { cork(): void; uncork(): void };
  readonly options?: { readonly host?: string; readonly port?: number; readonly socket?: object };
  duplicate(overrides: object): Single & RedisClient;
  connect(): Promise<unknown>;
  on(event: 'error', listener: () => void): unknown;
  disconnect(): void;
  destroy(): void;
  blPop(keys: string[], timeoutSeconds: number): Promise<unknown>;
  sendCommand(words: string[]): Promise<unknown>;
}

/** What the clients with several connections have. */
interface Several {
  readonly isCluster?: boolean;
  readonly masters?: unknown;
  readonly slots?: readonly (readonly string[] | { readonly master?: { readonly client?: Single } } | undefined)[];
  readonly options?: { readonly keyPrefix?: string };
  readonly _keyPrefix?: unknown;
  readonly totalClients?: number;
  nodes(role: 'master'): readonly Single[];
  execute(use: (client: Single) => Single): Promise<Single>;
}

const IOREDIS_OVERRIDES = {
  lazyConnect: true,
  retryStrategy: null,
  reconnectOnError: null,
  enableOfflineQueue: false,
  enableAutoPipelining: false,
  socketTimeout: undefined,
  commandTimeout: undefined,
  disconnectTimeout: 0,
  // The application's connection follows a failover, and this one is replaced when it does.
  failoverDetector: false,
  updateSentinels: false,
  sentinelRetryStrategy: () => null,
};

const keyPrefixOf = ({ options, _keyPrefix }: Several): unknown => options?.keyPrefix ?? _keyPrefix;

/** Returns the connection or the pool that serves a key, if it is ready and can be copied. */
function sourceOf(client: RedisClient, key: string): object | undefined {
  const several = client as unknown as Several;
  if (several.totalClients !== undefined) return client;
  // The Sentinel client of `redis` reveals no connection, and a copy of it would resend commands.
  if ('getSentinelNode' in client) return undefined;
  let source = client as unknown as Single | undefined;
  if (several.isCluster === true || several.masters !== undefined) {
    const owners = several.slots?.[slotOfKey(String(keyPrefixOf(several) ?? '') + key)];
    source = Array.isArray(owners)
      ? several.nodes('master').find(({ options }) => `${options?.host}:${options?.port}` === owners[0])
      : (owners as { master?: { client?: Single } } | undefined)?.master?.client;
  }
  const isReady = source?.status === 'ready' || source?.isReady === true;
  return isReady && typeof source!.duplicate === 'function' ? source : undefined;
}

export class OwnConnection implements Disposable {
  readonly #client: RedisClient;
  readonly #key: string;
  readonly #source: object;
  readonly #breaks: number;
  #copy: (Single & RedisClient) | undefined;
  #isClosed = false;

  /** Returns a connection to the server of `key` that is not open yet, or undefined if `client` has none to copy. */
  static beside(client: RedisClient, key: string): OwnConnection | undefined {
    const source = sourceOf(client, key);
    return source && new OwnConnection(client, key, source);
  }

  private constructor(client: RedisClient, key: string, source: object) {
    this.#client = client;
    this.#key = key;
    this.#source = source;
    this.#breaks = ConnectionFaults.of(client).breaks;
  }

  /** False once the application's client has closed or reconnected, or the key has moved. */
  get isCurrent(): boolean {
    const client = this.#client;
    return sourceOf(client, this.#key) === this.#source && ConnectionFaults.of(client).breaks === this.#breaks;
  }

  /** Resolves with the new client. */
  async open(): Promise<RedisClient> {
    const several = this.#client as unknown as Several;
    const source = (several.totalClients === undefined ? this.#source : await several.execute((one) => one)) as Single;
    if (this.#isClosed) throw new Error('the connection was closed before it opened');
    const socket = { ...source.options?.socket, reconnectStrategy: false, socketTimeout: undefined };
    const copy = source.duplicate({
      ...('call' in source
        ? IOREDIS_OVERRIDES
        : { socket, commandOptions: undefined, clientSideCache: undefined, pingInterval: undefined }),
      keyPrefix: keyPrefixOf(several) ?? keyPrefixOf(source as unknown as Several),
    });
    this.#copy = copy;
    // Its commands reject, and the application's own connection reports an outage.
    copy.on('error', () => {});
    await copy.connect();
    // A client of `redis` cannot be closed while it is connecting.
    if (this.#isClosed) this[Symbol.dispose]();
    return copy;
  }

  /** Resolves when one of the lists has had an element, or after `seconds`. Later commands wait in the server. */
  pop(keys: string[], seconds: number): Promise<unknown> {
    const copy = this.#copy as Single & (IoredisClient | NodeRedisClient);
    if (!('call' in copy)) return copy.blPop(keys, seconds);
    // Unlike `redis`, ioredis would send the next command with a system call of its own.
    const { stream } = copy;
    stream?.cork();
    queueMicrotask(() => stream?.uncork());
    return copy.call('blpop', ...keys, seconds);
  }

  /** Returns the server's time in milliseconds. */
  async time(): Promise<number> {
    const copy = this.#copy as Single & (IoredisClient | NodeRedisClient);
    const [seconds, microseconds] = (await ('call' in copy
      ? copy.call('time')
      : copy.sendCommand(['TIME']))) as string[];
    return Number(seconds) * 1000 + Number(microseconds) / 1000;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    const copy = this.#copy;
    if (copy === undefined) return;
    if (copy.status !== undefined) copy.disconnect();
    else if (copy.isOpen === true) copy.destroy();
  }
}
