import { createServer, type Server, type Socket } from 'node:net';
import type { Route } from '../balancer/balancer.ts';
import { outcomeOfFailure } from '../balancer/outcome.ts';
import type { Dialer } from '../client/dialer.ts';

/** Creates a server that closes a connection if `forward` rejects. */
export function tcpServer(forward: (client: Socket) => Promise<void>): Server {
  return createServer({ allowHalfOpen: true, noDelay: true, keepAlive: true }, (client) => {
    client.on('error', () => {});
    forward(client).catch(() => client.destroy());
  });
}

/** Connects a client to the first instance on the route that accepts a connection. */
export async function forwardConnection(
  client: Socket,
  routing: Route | Promise<Route>,
  dialer: Dialer,
  connectTimeoutMs: number,
): Promise<void> {
  const route = await routing;
  do {
    try {
      tunnel(client, await dialer.connect(route, connectTimeoutMs));
      return route.settle('success');
    } catch (error) {
      route.settle(outcomeOfFailure({ kind: 'not-connected', error }));
    }
  } while (!client.destroyed && route.retry(false));
  client.destroy();
}

/** Copies bytes in both directions. The end of one direction is passed on, and an abrupt close ends both. */
export function tunnel(client: Socket, upstream: Socket): void {
  for (const [from, to] of [
    [client, upstream],
    [upstream, client],
  ] as const) {
    from.allowHalfOpen = true;
    const onClose = (): void => (from.readableEnded ? to.destroySoon() : void to.destroy());
    if (from.destroyed) onClose();
    from.setTimeout(0).once('close', onClose).pipe(to);
  }
}
