import type { Server as HttpServer, IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';

/** The interval at which connections that have become idle are closed. */
const SWEEP_MS = 50;

/** Shuts an HTTP or TCP server down without interrupting its requests. */
export class ServerDrain {
  readonly #env: EngineEnv;
  readonly #server: Server & Partial<Pick<HttpServer, 'closeIdleConnections' | 'closeAllConnections'>>;
  /** Includes WebSockets and plain TCP connections, which `closeAllConnections()` does not know. */
  readonly #sockets = new Set<Socket>();

  constructor(env: EngineEnv, server: Server) {
    this.#env = env;
    this.#server = server;
    server.on('connection', this.#track);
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
      this.#server.closeIdleConnections?.();
    }
    this.#server.closeAllConnections?.();
    for (const socket of this.#sockets) socket.destroy();
    this.#server.off('connection', this.#track);
  }

  readonly #track = (socket: Socket): void => {
    if (this.#sockets.has(socket)) return;
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  };
}
