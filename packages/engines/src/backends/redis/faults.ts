/** What keeps the application's client from its server: it tells that only to those who listen, and what is asked of it meanwhile ends late, with less to say. */
import { errorMonitor } from 'node:events';
import { asUnknown, EngineError, messageOf } from '../../runtime/errors/engine-error.ts';
import { certificateFault } from '../net/certificates.ts';

interface Listening {
  on?(event: string | symbol, listener: (error: unknown) => void): unknown;
  /** Of ioredis, and of `redis`. */
  readonly status?: string;
  readonly isReady?: boolean;
  readonly options?: Place &
    Resending & {
      readonly socket?: Place;
      readonly sentinels?: unknown;
      readonly redisOptions?: Resending;
      readonly clusterNodeRetryStrategy?: unknown;
    };
  /** Of a cluster of ioredis. */
  nodes?(): readonly Listening[];
}
interface Resending {
  readonly autoResendUnfulfilledCommands?: boolean;
}
interface Place {
  readonly host?: string;
  readonly port?: number;
}

/** A client may be used by several engines. */
const known = new WeakMap<object, Faults>();

function warnOfDatabase(error: unknown): void {
  const message = `ioredis could not select its database and is using database 0, which has separate locks and keys: ${messageOf(error)}`;
  process.emitWarning(message, { code: 'QUORATE_POOL' });
}

export class Faults {
  readonly #client: Listening;
  readonly #waiting = new Set<(fault: EngineError) => void>();
  /** ioredis 5, when it is told not to send anything again, never ends the calls that a broken connection has not answered. */
  readonly #dropsCalls: boolean;
  #fault: EngineError | undefined;
  /** How often a connection of ioredis has broken, which then sends again what was not answered. */
  breaks = 0;

  static of(client: object): Faults {
    const faults = known.get(client) ?? new Faults(client);
    known.set(client, faults);
    return faults;
  }

  private constructor(client: Listening) {
    this.#client = client;
    const { autoResendUnfulfilledCommands } = client.options?.redisOptions ?? client.options ?? {};
    // A cluster that does not connect its servers anew sends their calls again by itself.
    const connectsAnew = client.nodes === undefined || Boolean(client.options?.clusterNodeRetryStrategy);
    this.#dropsCalls = autoResendUnfulfilledCommands === false && connectsAnew;
    // Only looks on: an error that nobody hears must go on being one.
    client.on?.(errorMonitor, (error) => this.#told(error));
    client.on?.('ready', () => {
      this.#fault = undefined;
    });
    if (client.status === undefined && !this.#dropsCalls) return;
    for (const connection of client.nodes?.() ?? [client]) this.#watch(connection);
    client.on?.('+node', (connection) => this.#watch(connection as Listening));
  }

  /** What `call` gives, or what is wrong with a certificate, or that the client has dropped it. */
  async during<T>(call: () => Promise<T>): Promise<T> {
    const { status, isReady } = this.#client;
    if (!this.#dropsCalls && (status === 'ready' || isReady === true)) return call();
    if (this.#fault !== undefined) throw this.#fault;
    let fail: (fault: EngineError) => void = () => {};
    const fault = new Promise<never>((_, reject) => {
      fail = reject;
    });
    this.#waiting.add(fail);
    try {
      return await Promise.race([call(), fault]);
    } finally {
      this.#waiting.delete(fail);
    }
  }

  /** In a cluster, calls to other servers end with it, of which then nobody knows the outcome either. */
  #watch(connection: Listening): void {
    let isConnected = connection.status === 'ready';
    connection.on?.('ready', () => {
      isConnected = true;
    });
    connection.on?.('close', () => {
      // Also said of each attempt to connect, which loses nothing.
      if (!isConnected) return;
      isConnected = false;
      this.breaks += 1;
      if (!this.#dropsCalls) return;
      for (const fail of this.#waiting)
        fail(new EngineError('unavailable', 'Redis: the connection was lost before the response arrived'));
    });
  }

  #told(error: unknown): void {
    if (Object(error).command?.name === 'select' && /^(NOPERM|ERR DB index) /.test(messageOf(error)))
      warnOfDatabase(error);
    // A cluster has one of its servers' errors within its own.
    const { lastNodeError = error } = (error ?? {}) as { readonly lastNodeError?: unknown };
    const { status, isReady, options } = this.#client;
    const { host, port, socket = { host, port }, sentinels } = options ?? {};
    const server = socket.host === undefined || sentinels ? 'the server' : `${socket.host}:${socket.port}`;
    const fault = certificateFault('Redis', server, lastNodeError);
    // Pools of `redis` never say that they are ready again.
    if ((status ?? isReady) !== undefined) this.#fault = fault;
    if (fault === undefined) return;
    // The client keeps what it was asked, and sends it once it gets through.
    for (const fail of this.#waiting) fail(asUnknown(fault));
  }
}
