/**
 * Follows the connection state of the application's client. The client reports connection errors only as events, and
 * commands sent meanwhile fail late and with less information.
 */

import { errorMonitor } from 'node:events';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { certificateFault } from '../net/certificates.ts';

interface Listening {
  on?(event: string | symbol, listener: (error: unknown) => void): unknown;
  /** `status` is from ioredis, and `isReady` from `redis`. */
  readonly status?: string;
  readonly isReady?: boolean;
  readonly options?: Place &
    Resending & {
      readonly socket?: Place;
      readonly sentinels?: unknown;
      readonly redisOptions?: Resending;
      readonly clusterNodeRetryStrategy?: unknown;
    };
  /** Present on a cluster client of ioredis. */
  nodes?(): readonly Listening[];
  asking?(...args: unknown[]): Promise<unknown>;
}
interface Resending {
  readonly autoResendUnfulfilledCommands?: boolean;
}
interface Place {
  readonly host?: string;
  readonly port?: number;
}

/**
 * While a slot moves, ioredis sends `ASKING` before a redirected command, and ignores its promise. It closes the
 * connection to a new primary that has no slot yet, and that rejection would end the process. The command is retried.
 */
function handleAskingRejections(node: Listening): void {
  const { asking } = node;
  if (asking === undefined) return;
  node.asking = (...args) => {
    const response = asking.apply(node, args);
    response.catch(() => {});
    return response;
  };
}

export class ConnectionFaults {
  readonly #client: Listening;
  readonly #waiting = new Set<(fault: EngineError) => void>();
  /** With resending disabled, ioredis settles the unanswered commands of a broken connection only if it reconnects. */
  readonly #dropsCalls: boolean;
  #fault: EngineError | undefined;
  /** How often a connection of ioredis has broken. It then resends the unanswered commands. */
  breaks = 0;

  static of(client: object): ConnectionFaults {
    return stateOf(client, ConnectionFaults, () => new ConnectionFaults(client));
  }

  private constructor(client: Listening) {
    this.#client = client;
    const { autoResendUnfulfilledCommands } = client.options?.redisOptions ?? client.options ?? {};
    // A cluster client that does not reconnect to its nodes resends their commands itself.
    const connectsAnew = client.nodes === undefined || Boolean(client.options?.clusterNodeRetryStrategy);
    this.#dropsCalls = autoResendUnfulfilledCommands === false && connectsAnew;
    // Only monitor errors: one without a listener must stay unhandled.
    client.on?.(errorMonitor, (error) => this.#told(error));
    client.on?.('ready', () => {
      this.#fault = undefined;
    });
    if (client.status === undefined && !this.#dropsCalls) return;
    for (const connection of client.nodes?.() ?? [client]) this.#watch(connection);
    client.on?.('+node', (connection) => this.#watch(connection as Listening));
  }

  /** Runs `call`, but rejects early on a certificate error, or if the client has dropped the command. */
  during<T>(call: () => Promise<T>): Promise<T> {
    const { status, isReady } = this.#client;
    return !this.#dropsCalls && (status === 'ready' || isReady === true) ? call() : this.#raceFaults(call);
  }

  async #raceFaults<T>(call: () => Promise<T>): Promise<T> {
    if (this.#fault !== undefined) throw this.#fault;
    const { promise: fault, reject: fail } = Promise.withResolvers<never>();
    this.#waiting.add(fail);
    try {
      return await Promise.race([call(), fault]);
    } finally {
      this.#waiting.delete(fail);
    }
  }

  /** In a cluster, a broken connection also fails the calls to other nodes, with an unknown outcome. */
  #watch(connection: Listening): void {
    if (connection !== this.#client) handleAskingRejections(connection);
    let isConnected = connection.status === 'ready';
    connection.on?.('ready', () => {
      isConnected = true;
    });
    connection.on?.('close', () => {
      // `close` is also emitted for each failed attempt to connect, which loses nothing.
      if (!isConnected) return;
      isConnected = false;
      this.breaks += 1;
      if (!this.#dropsCalls) return;
      for (const fail of this.#waiting)
        fail(new EngineError('unavailable', 'Redis: the connection was lost before the response arrived'));
    });
  }

  #told(error: unknown): void {
    // A cluster error wraps the error of one of its nodes.
    const { lastNodeError = error } = (error ?? {}) as { readonly lastNodeError?: unknown };
    const { status, isReady, options } = this.#client;
    const { host, port, socket = { host, port }, sentinels } = options ?? {};
    const server = socket.host === undefined || sentinels ? 'the server' : `${socket.host}:${socket.port}`;
    const fault = certificateFault('Redis', server, lastNodeError);
    // Pools of `redis` never report that they are ready again.
    if ((status ?? isReady) !== undefined) this.#fault = fault;
    if (fault === undefined) return;
    // The client keeps the commands, and sends them once it connects.
    for (const fail of this.#waiting) fail(asUnknown(fault));
  }
}
