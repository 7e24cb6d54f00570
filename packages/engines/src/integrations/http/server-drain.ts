import type { Server as HttpServer, IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';

/** The interval at which connections that have become idle are closed. */
const SWEEP_MS = 50;
/** A new connection that has sent nothing for this long counts as idle. */
const UNUSED_MS = 1000;
const CONNECTION_EVENTS = ['connection', 'secureConnection'];

/** Shuts an HTTP or TCP server down without interrupting its requests. */
export class ServerDrain {
  readonly #env: EngineEnv;
  readonly #server: Server & Partial<Pick<HttpServer, 'closeIdleConnections' | 'closeAllConnections'>>;
  /**
   * When each connection was opened. Includes WebSockets and plain TCP, which `closeAllConnections()` does not know.
   */
  readonly #sockets = new Map<Socket, number>();

  constructor(env: EngineEnv, server: Server) {
    this.#env = env;
    this.#server = server;
    for (const event of CONNECTION_EVENTS) server.on(event, this.#track);
  }

  /** Asks clients not to reuse their connections. The server keeps accepting new ones. */
  stopKeepAlive(): void {
    this.#server.prependListener('request', (request: IncomingMessage, response: ServerResponse) => {
      if (request.httpVersionMajor === 1) response.shouldKeepAlive = false;
    });
  }

  /** Stops accepting connections and waits for the open ones. Those that remain after `timeoutMs` are destroyed. */
  async close(timeoutMs: number): Promise<void> {
    const { clock } = this.#env;
    const deadline = clock.monotonic() + timeoutMs;
    const closed = new AbortController();
    this.#server.close(() => closed.abort());
    while (!closed.signal.aborted && clock.monotonic() < deadline) {
      await sleepUnlessAborted(this.#env, SWEEP_MS, closed.signal);
      this.#closeIdle();
    }
    this.#server.closeAllConnections?.();
    for (const socket of this.#sockets.keys()) socket.destroy();
    for (const event of CONNECTION_EVENTS) this.#server.off(event, this.#track);
  }

  /**
   * Node.js counts a connection as idle only after its first request. Browsers open connections in advance, and so does
   * `fetch` after an abort. A TCP server has no idle connections.
   */
  #closeIdle(): void {
    if (this.#server.closeIdleConnections === undefined) return;
    this.#server.closeIdleConnections();
    const now = this.#env.clock.monotonic();
    for (const [socket, openedAt] of this.#sockets)
      if (socket.bytesRead === 0 && now - openedAt >= UNUSED_MS) socket.destroy();
  }

  readonly #track = (socket: Socket): void => {
    if (this.#sockets.has(socket)) return;
    this.#sockets.set(socket, this.#env.clock.monotonic());
    socket.once('close', () => this.#sockets.delete(socket));
  };
}
