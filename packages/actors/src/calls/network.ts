/** Decides how the processes of a group connect: the addresses, and the encryption. */
import { isLoopback } from '@quorate/cluster/client';
import { EngineError } from '@quorate/engines';
import { type Address, type Env, type Log, type Net, NetError } from '@quorate/env';
import { Credentials, type NodeEnv, SharedKeys, type TlsOptions } from '@quorate/env/node';
import type { Scope } from '../runtime/scope.ts';
import { Peers } from './peers.ts';

export interface NetworkSettings {
  readonly listen: Address;
  readonly advertise: { readonly host: string; readonly port: number | undefined };
  readonly tls: TlsOptions | false | undefined;
}

export interface Network extends AsyncDisposable {
  readonly peers: Peers;
  /** The address at which the others reach this process. */
  readonly address: Address;
}

/** Without `tls`, connections use TLS with the group's secret as a pre-shared key. A simulation is not encrypted. */
export async function openNetwork(
  scope: Scope,
  { listen, advertise, tls }: NetworkSettings,
  secret: string,
): Promise<Network> {
  const log = warningLog(scope);
  const { clientOnly } = scope.settings;
  const { secured } = scope.env as Partial<NodeEnv>;
  let keys: Credentials | SharedKeys | undefined;
  if (secured !== undefined && tls !== false)
    keys = await (tls === undefined
      ? SharedKeys.open({ keys: [secret] })
      : Credentials.open(tls, { log, isNode: true, ...(!clientOnly && { address: advertise.host }) }));
  const { clock, timers, tasks, loop, random, net, disk } = keys === undefined ? scope.env : secured!(keys);
  const env: Env = { clock, timers, tasks, loop, random, net: clientOnly ? outboundOnly(net) : net, disk, log };
  try {
    // A sandbox closes the connections of a crashed instance, so they need no frequent pings.
    const peers = await Peers.listen(env, listen, scope.afterCrash && scope.settings.leaseMs);
    return {
      peers,
      address: { host: advertise.host, port: clientOnly ? 0 : (advertise.port ?? peers.address.port) },
      [Symbol.asyncDispose]: () => peers.close().finally(() => keys?.[Symbol.dispose]()),
    };
  } catch (cause) {
    keys?.[Symbol.dispose]();
    if (!(cause instanceof NetError)) throw cause;
    const message = `the actors cannot listen on ${listen.host}:${listen.port}: ${cause.message}`;
    throw new EngineError('refused', message, { cause });
  }
}

/** Opens no port. The transport then has only the connections that it dials. */
const outboundOnly = (net: Net): Net => ({
  connect: (to, handler) => net.connect(to, handler),
  listen: async ({ host }) => ({ address: { host, port: 0 }, close: async () => {} }),
  bind: (at, receive) => net.bind(at, receive),
});

export function noHostError(hosts: readonly Address[]): EngineError {
  const addresses = hosts.slice(0, 3).map(({ host, port }) => `${host}:${port}`);
  const advice = hosts.every(({ host }) => isLoopback(host))
    ? 'if they run on other machines or in other containers, set their host to an address that this process can reach'
    : 'check their host, port and advertise, tls and the firewall';
  const message = `this process cannot connect to any of the ${hosts.length} hosts of the actors (${addresses.join(', ')}): ${advice}`;
  return new EngineError('refused', message, { reason: 'unreachable' });
}

export function unreachableError({ host, port }: Address, others: number): EngineError {
  const advice = isLoopback(host)
    ? 'if they run on other machines or in other containers, set host to an address that they can reach'
    : 'check host, port, advertise, tls and the firewall';
  const message = `none of the ${others} other processes of the actors has connected to this one at ${host}:${port}: ${advice}`;
  return new EngineError('refused', message, { reason: 'unreachable' });
}

/** Passes the transport's warnings to the application, and drops its other messages. */
function warningLog({ warn }: Scope): Log {
  const report: Log['warn'] = (message, fields = {}) =>
    warn('QUORATE_ACTORS', message, [`actors: ${message}`, ...Object.values(fields)].join(', '));
  return { debug: () => {}, info: () => {}, warn: report, error: report };
}
