import { errorMonitor } from 'node:events';
import { Agent, type ClientRequest, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { fieldOf } from '@quorate/patterns/base';
import type { Route } from '../balancer/balancer.ts';
import { type Failure, isIdempotent, outcomeOfFailure, outcomeOfStatus } from '../balancer/outcome.ts';
import type { ServiceDirectory } from '../balancer/service-directory.ts';
import type { RoutingOptions } from '../options.ts';
import { serviceOfHost } from '../registry/service-name.ts';
import { Connections } from './connections.ts';
import type { Dialer } from './dialer.ts';
import { RetryingSocket } from './retrying-socket.ts';

/** The members through which `node:http` and its agents cooperate. They are stable, but have no declarations. */
type PendingRequest = Omit<ClientRequest, 'onSocket'> & {
  readonly timeout?: number;
  onSocket(socket: Duplex | undefined, error?: unknown): void;
};

/**
 * Picks an instance for each request. An agent that chose in `createConnection` would pin all keep-alive traffic to one
 * instance. It retries failed connections, and idempotent requests whose keep-alive connection was closed.
 */
export class ServiceAgent extends Agent {
  readonly #directory: ServiceDirectory;
  readonly #dialer: Dialer;
  readonly #routing: RoutingOptions;
  readonly #connections: Connections;

  constructor(directory: ServiceDirectory, dialer: Dialer, routing: RoutingOptions) {
    super({ keepAlive: true });
    this.#directory = directory;
    this.#dialer = dialer;
    this.#routing = routing;
    this.#connections = new Connections(dialer);
  }

  /** Called by `http.request()`. */
  addRequest(request: PendingRequest): void {
    this.#socketFor(request).then(
      (socket) => request.onSocket(socket),
      (error: unknown) => request.onSocket(undefined, error),
    );
  }

  override destroy(): void {
    this.#connections.close();
    super.destroy();
  }

  async #socketFor(request: PendingRequest): Promise<Duplex> {
    await this.#dialer.credentials();
    const route = await this.#directory.route(serviceOfHost(request.host), this.#routing);
    const idle = this.#connections.reuse(route);
    const socket = (idle ?? (await this.#open(request, route))).setTimeout(request.timeout ?? 0);
    request.reusedSocket = idle !== undefined;
    const observer = new Observer(request, route, socket);
    if (idle === undefined || !isIdempotent(request.method) || request.hasHeader('upgrade')) return socket;
    return new RetryingSocket(idle, async (error) => {
      observer.broke(error);
      return route.retry(true) ? observer.moveTo(await this.#open(request, route)) : undefined;
    });
  }

  async #open(request: PendingRequest, route: Route): Promise<Socket> {
    for (;;) {
      try {
        return await this.#connections.open(route);
      } catch (error) {
        route.settle(outcomeOfFailure({ kind: 'not-connected', error }));
        if (request.destroyed || !route.retry(false)) throw error;
      }
    }
  }
}

/** Reports a request's outcome, without changing how its events are handled. */
class Observer {
  readonly #request: PendingRequest;
  readonly #route: Route;
  #socket: Socket;
  /** Above 0 if the connection is reused. */
  #bytesReadBefore: number;
  /** When the request was sent completely, or else when it began. */
  #sentAt = performance.now();
  #isTimedOut = false;

  constructor(request: PendingRequest, route: Route, socket: Socket) {
    this.#request = request;
    this.#route = route;
    this.#socket = socket;
    this.#bytesReadBefore = socket.bytesRead;
    if (request.destroyed) route.settle('cancelled');
    request.prependOnceListener('response', (response: IncomingMessage) => {
      route.settle(outcomeOfStatus(response.statusCode!));
      // Node.js discards a response that has no listener, and has just counted this one.
      if (request.listenerCount('response') === 0) response.resume();
    });
    request.prependOnceListener('timeout', () => {
      this.#isTimedOut = true;
    });
    request.once('finish', () => {
      this.#sentAt = performance.now();
    });
    // When the instance ends the connection, Node.js emits the error before it marks the request as destroyed.
    request.once(errorMonitor, (error: Error) => (request.destroyed ? this.#cancelled(error) : this.broke(error)));
    request.once('close', () => route.settle('cancelled'));
  }

  broke(error: unknown): void {
    const wasIdle = this.#bytesReadBefore > 0 && this.#socket.bytesRead === this.#bytesReadBefore;
    this.#settle({ kind: 'broken', error, wasIdle, bodyStalledMs: this.#bodyStalledMs });
  }

  moveTo(socket: Socket): Socket {
    this.#socket = socket;
    this.#bytesReadBefore = 0;
    if (this.#request.destroyed) this.#route.settle('cancelled');
    return socket;
  }

  /** An agent does not see the parts of a body, so this counts from the start of an unfinished one. */
  get #bodyStalledMs(): number {
    const { writableEnded, writableNeedDrain } = this.#request;
    return writableEnded || writableNeedDrain ? 0 : performance.now() - this.#sentAt;
  }

  #cancelled(error: Error): void {
    if (!this.#isTimedOut && fieldOf(error.cause, 'name') !== 'TimeoutError')
      return this.#settle({ kind: 'cancelled' });
    const waitedMs = performance.now() - this.#sentAt;
    this.#settle({ kind: 'timed-out', isCallersDeadline: true, waitedMs, bodyStalledMs: this.#bodyStalledMs });
  }

  #settle(failure: Failure): void {
    this.#route.settle(outcomeOfFailure(failure));
  }
}
