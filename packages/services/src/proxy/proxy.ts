/** The sidecar proxy. Its targets come only from the registry, never from a request. */
import { invalid } from '@quorate/engines/internal';
import type { Route } from '../balancer/balancer.ts';
import type { ServiceDirectory } from '../balancer/service-directory.ts';
import type { Dialer } from '../client/dialer.ts';
import { serviceKey, serviceOfHost } from '../registry/service-name.ts';
import type { Exchange } from './exchange.ts';
import { requestHeaders } from './headers.ts';
import { startInboundProxy } from './inbound.ts';
import { type ListenerContext, listen, listenHttp } from './listener.ts';
import { checkProxyOptions, listenerSettings, type ProxyOptions, type RunningProxy } from './proxy-options.ts';
import { sendBalanced } from './send-balanced.ts';
import { forwardConnection, tcpServer } from './tunnel.ts';

export async function startProxy(
  context: ListenerContext,
  directory: ServiceDirectory,
  dialer: Dialer,
  options: ProxyOptions,
  onClose: () => void,
): Promise<RunningProxy> {
  checkProxyOptions(options);
  const settings = listenerSettings(options);
  const credentials = await dialer.credentials();
  if (options.to !== undefined) return startInboundProxy(context, credentials, options, settings, onClose);
  const { tag } = options;
  const service = options.service === undefined ? undefined : serviceKey(options.service);
  // A wrong database or missing permission should fail the start, not every request.
  if (service !== undefined) await directory.lookUp(service);

  if (options.protocol === 'tcp') {
    const route = async (): Promise<Route> => directory.route(service!, { tag, isConnection: true });
    const server = tcpServer((client) => forwardConnection(client, route(), dialer, settings.connectTimeoutMs));
    return listen(context, server, settings, onClose);
  }

  const [affinityHeader, tenantHeader] = [options.affinityHeader?.toLowerCase(), options.tenantHeader?.toLowerCase()];
  const handle = async (exchange: Exchange): Promise<void> => {
    const { request, host, isWebSocket } = exchange;
    if (service === undefined && host === undefined) throw invalid('the Host header must name a service');
    const affinity = affinityHeader && request.headers[affinityHeader]?.toString();
    const tenant = tenantHeader && request.headers[tenantHeader]?.toString();
    const found = directory.route(service ?? serviceOfHost(host!), {
      tag,
      affinity,
      tenant,
      isConnection: isWebSocket,
    });
    const route = found instanceof Promise ? await found : found;
    exchange.relay(await sendBalanced(exchange, route, requestHeaders(request)));
  };
  return listenHttp(context, settings, { dialer, handle }, onClose);
}
