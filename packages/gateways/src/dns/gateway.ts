/** The DNS port: an authoritative server for the zone `consul`, over UDP and TCP. It never recurses. */
import type { Core } from '@quorate/cluster/core';
import type { Metric } from '@quorate/env';
import { type Address, type Connection, ConnectionLimiter, type Env, FIRST_CLIENTS, NetError } from '@quorate/env';
import type { DiscoveryEnv } from '../discovery/registry-view.ts';
import { DnsResponder, type DnsResponderOptions } from './responder.ts';
import { TcpSession } from './tcp-session.ts';

/** Options of {@link startDnsGateway}. */
export interface DnsGatewayOptions extends DnsResponderOptions {
  readonly host: string;
  /** The UDP and TCP port to listen on, or 0 for any free port. */
  readonly port: number;
  /** The maximum number of concurrent TCP connections. Default: 10,000. */
  readonly connectionsMax?: number | undefined;
}

/** A running DNS port. `close` also closes its open connections. */
export interface DnsGateway {
  readonly address: Address;
  /** The number of responses by code. */
  readonly metrics: readonly Metric[];
  close(): Promise<void>;
}

type DnsEnv = DiscoveryEnv & Pick<Env, 'net'>;

/** With port 0, the system chooses a TCP port, whose UDP counterpart may be in use. */
const BIND_ATTEMPTS = 5;

/** Serves the registry over DNS. `env.net` must not be encrypted. Rejects with `NetError` if a port cannot be bound. */
export async function startDnsGateway(env: DnsEnv, core: Core, options: DnsGatewayOptions): Promise<DnsGateway> {
  for (let attempt = 1; ; attempt++) {
    const responder = new DnsResponder(env, core, options);
    try {
      return await serve(env, responder, options);
    } catch (error) {
      responder[Symbol.dispose]();
      const isTaken = error instanceof NetError && error.code === 'address-in-use';
      if (!isTaken || options.port !== 0 || attempt === BIND_ATTEMPTS) throw error;
    }
  }
}

async function serve(env: DnsEnv, responder: DnsResponder, options: DnsGatewayOptions): Promise<DnsGateway> {
  const { host } = options;
  const limiter = new ConnectionLimiter(options.connectionsMax);
  const connections = new Set<Connection>();
  const tcp = await env.net.listen({ host, port: options.port }, (connection) => {
    const { remote, shortage } = connection;
    const lacksDescriptors = shortage === 'most' || (shortage === 'some' && limiter.taken >= FIRST_CLIENTS);
    if (lacksDescriptors || limiter.objectionTo(remote.host) !== undefined) return undefined;
    limiter.take(remote.host);
    connections.add(connection);
    return new TcpSession(env, connection, responder, () => {
      limiter.leave(remote.host);
      connections.delete(connection);
    });
  });
  const closeTcp = (): Promise<void> => {
    for (const connection of connections) connection.destroy();
    return tcp.close();
  };
  const address = { host, port: tcp.address.port };
  const receive = (from: Address, message: Uint8Array): void => {
    const response = responder.respond(message, 'udp');
    if (response !== undefined) udp.send(from, response);
  };
  const udp = await env.net.bind(address, receive).catch(async (error: unknown) => {
    await closeTcp();
    throw error;
  });
  return {
    address,
    get metrics(): Metric[] {
      const samples = Array.from(responder.counts, ([code, value]) => ({ labels: { code }, value }));
      return [{ name: 'quorate_dns_responses_total', help: 'DNS responses, by code.', type: 'counter', samples }];
    },
    close() {
      udp.close();
      responder[Symbol.dispose]();
      return closeTcp();
    },
  };
}
