import { errorMonitor } from 'node:events';
import { Agent, type ClientRequest, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Route } from '../balancer/balancer.ts';
import { outcomeOfStatus } from '../balancer/outcome.ts';
import type { ServiceDirectory } from '../balancer/service-directory.ts';
import type { RoutingOptions } from '../options.ts';
import { serviceOfHost } from '../registry/service-name.ts';
import { Connections } from './connections.ts';

/** The members through which `node:http` and its agents cooperate. They are stable, but have no declarations. */
type PendingRequest = Omit<ClientRequest, 'onSocket'> & {
  readonly timeout?: number;
  onSocket(socket: Socket | undefined, error?: unknown): void;
};

/**
 * Picks an instance for each request. An agent that chose in `createConnection` would pin all keep-alive traffic to one
 * instance. An agent cannot send a request twice, so it retries only failed connections.
 */
export class ServiceAgent extends Agent {
  readonly #directory: ServiceDirectory;
  readonly #routing: RoutingOptions;
  readonly #connections = new Connections();

  constructor(directory: ServiceDirectory, routing: RoutingOptions) {
    super({ keepAlive: true });
    this.#directory = directory;
    this.#routing = routing;
  }

  /** Called by `http.request()`. */
  addRequest(request: PendingRequest): void {
    this.#connect(request).then(
      (socket) => request.onSocket(socket),
      (error: unknown) => request.onSocket(undefined, error),
    );
  }

  override destroy(): void {
    this.#connections.close();
    super.destroy();
  }

  async #connect(request: PendingRequest): Promise<Socket> {
    const route = await this.#directory.route(serviceOfHost(request.host), this.#routing);
    for (;;) {
      try {
        const socket = this.#connections.reuse(route.instance) ?? (await this.#connections.open(route.instance));
        observe(request, route);
        return socket.setTimeout(request.timeout ?? 0);
      } catch (error) {
        route.settle('not-connected');
        if (request.destroyed || !route.retry(false)) throw error;
      }
    }
  }
}

/** Reports the request's outcome, without changing how its events are handled. */
function observe(request: PendingRequest, route: Route): void {
  if (request.destroyed) return route.settle('cancelled');
  request.prependOnceListener('response', (response: IncomingMessage) => {
    route.settle(outcomeOfStatus(response.statusCode!));
    // Node.js discards a response that has no listener, and has just counted this one.
    if (request.listenerCount('response') === 0) response.resume();
  });
  request.once(errorMonitor, ({ name }: Error) => route.settle(name === 'AbortError' ? 'cancelled' : 'no-response'));
  request.once('close', () => route.settle('cancelled'));
}
