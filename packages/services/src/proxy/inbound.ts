/** The proxy in front of an instance: it terminates mutual TLS, and admits only the listed services. */
import type { Server, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { invalid } from '@quorate/engines/internal';
import { type Credentials, callerOf, secureServer } from '@quorate/env/node';
import { fixedBalancer, instanceAt } from '../balancer/fixed-balancer.ts';
import { Dialer } from '../client/dialer.ts';
import { parseAuthority, serviceKey } from '../registry/service-name.ts';
import type { Exchange } from './exchange.ts';
import { requestHeaders } from './headers.ts';
import { type ListenerContext, listen, listenHttp } from './listener.ts';
import type { ListenerSettings, ProxyOptions, RunningProxy } from './proxy-options.ts';
import { sendBalanced } from './send-balanced.ts';
import { forwardConnection, tcpServer } from './tunnel.ts';

/** Tells the instance which service is calling. The value that a caller sends is removed. */
const CALLER_HEADER = 'quorate-caller';
const LOCAL = 'the local instance';
const NO_CERTIFICATE =
  'this service requires a client certificate from quorate certs --services: set the tls option, or --service-tls';

type Admission =
  | { readonly kind: 'admitted'; readonly service: string | undefined }
  | { readonly kind: 'refused'; readonly message: string };

function admissionOf(socket: Socket, allowed: ReadonlySet<string>, allowsPlaintext: boolean): Admission {
  const { isEncrypted, commonName, objection } = callerOf(socket)!;
  const refused = (message: string): Admission => ({ kind: 'refused', message });
  if (!isEncrypted) {
    if (allowsPlaintext) return { kind: 'admitted', service: undefined };
    return refused('this service requires mutual TLS: set the tls option, or --service-tls');
  }
  // The general text for a missing certificate names the options of a cluster's client.
  if (objection !== undefined)
    return refused((socket as TLSSocket).getPeerX509Certificate() === undefined ? NO_CERTIFICATE : objection);
  const service = commonName?.toLowerCase();
  if (service === undefined) return refused('the certificate has no common name');
  const isAllowed = allowed.has('*') || allowed.has(service);
  return isAllowed ? { kind: 'admitted', service } : refused(`service ${service} is not allowed to call this service`);
}

export async function startInboundProxy(
  context: ListenerContext,
  credentials: Credentials | undefined,
  options: ProxyOptions,
  settings: ListenerSettings,
  onClose: () => void,
): Promise<RunningProxy> {
  if (credentials === undefined) throw invalid('a proxy with to needs certificates: pass tls to services()');
  parseAuthority('to', options.to!);
  const allowed = new Set(options.allow!.map(serviceKey));
  const balancer = fixedBalancer(context.env, LOCAL);
  balancer.update([instanceAt(LOCAL, options.to!)]);
  const dialer = new Dialer(context.warnings);
  const admit = (socket: Socket): Admission => {
    const admission = admissionOf(socket, allowed, options.allowPlaintext === true);
    if (admission.kind === 'refused')
      context.warnings.once('QUORATE_SERVICE_TLS', `a caller is refused: ${admission.message}`);
    return admission;
  };

  let port: Disposable | undefined;
  const stop = (): void => {
    port?.[Symbol.dispose]();
    onClose();
  };
  const forward = async (client: Socket): Promise<void> => {
    if (admit(client).kind === 'refused') return void client.destroy();
    await forwardConnection(client, balancer.route({ isConnection: true }), dialer, settings.connectTimeoutMs);
  };
  const handle = async (exchange: Exchange): Promise<void> => {
    const admission = admit(exchange.request.socket);
    // The connection is closed, so that the caller's next request presents a renewed certificate.
    if (admission.kind === 'refused')
      return exchange.fail(403, 'forbidden', admission.message, { Connection: 'close' });
    // Servers in the style of CGI do not tell an underscore from a hyphen.
    const headers = requestHeaders(exchange.request, (name) => name.replace('_', '-') === CALLER_HEADER);
    if (admission.service !== undefined) headers.push(CALLER_HEADER, encodeURIComponent(admission.service));
    exchange.relay(await sendBalanced(exchange, balancer.route({}), headers));
  };
  const prepare = (server: Server): Server => {
    port = secureServer(server, credentials);
    return server;
  };
  try {
    return await (options.protocol === 'tcp'
      ? listen(context, prepare(tcpServer(forward)), settings, stop)
      : listenHttp(context, settings, { dialer, handle, prepare }, stop));
  } catch (error) {
    port?.[Symbol.dispose]();
    throw error;
  }
}
