/** Starts and stops the server of a proxy, whatever it routes by. */

import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { boundary, type Context, checked, ServerDrain } from '@quorate/engines/internal';
import { reasonOf, rejects } from '@quorate/patterns/base';
import { Connections } from '../client/connections.ts';
import type { Dialer } from '../client/dialer.ts';
import { type ExchangeHandler, forwardingServer } from './http-server.ts';
import type { ListenerSettings, RunningProxy } from './proxy-options.ts';

export type ListenerContext = Pick<Context<unknown>, 'env' | 'warnings'>;

export async function listen(
  { env, warnings }: ListenerContext,
  server: Server,
  settings: ListenerSettings,
  onClose: () => void,
): Promise<RunningProxy> {
  const drain = new ServerDrain(env, server);
  server.maxConnections = settings.maxConnections;
  await once(server.listen(settings.port, settings.host), 'listening');
  server.on('error', (error) => warnings.once('QUORATE_PROXY', `the proxy cannot accept clients: ${reasonOf(error)}`));
  const { address: host, port } = server.address() as AddressInfo;
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => {
    if (closing === undefined) drain.stopKeepAlive();
    closing ??= drain.close(settings.closeTimeoutMs).finally(onClose);
    return closing;
  };
  return checked(
    { host, port, close, [Symbol.asyncDispose]: close },
    boundary<RunningProxy>('proxy', { close: rejects() }),
  );
}

export interface HttpProxyParts {
  readonly dialer: Dialer;
  /** Chooses the target of each request. */
  readonly handle: ExchangeHandler;
  /** Prepares the server before it listens. */
  readonly prepare?: (server: Server) => void;
}

/** Starts an HTTP and WebSocket proxy. */
export function listenHttp(
  context: ListenerContext,
  settings: ListenerSettings,
  { dialer, handle, prepare }: HttpProxyParts,
  onClose: () => void,
): Promise<RunningProxy> {
  const connections = new Connections(dialer, settings.connectTimeoutMs);
  const server = forwardingServer({ ...settings, connections }, handle);
  prepare?.(server);
  return listen(context, server, settings, () => {
    connections.close();
    onClose();
  });
}
