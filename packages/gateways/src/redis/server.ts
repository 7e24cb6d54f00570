/** The Redis gateway: serves the leaderless (CRDT) data store over the Redis protocol. */

import type { Audit, Core, CoreUsers } from '@quorate/cluster/core';
import type { DataNode } from '@quorate/cluster/store';
import {
  type Address,
  type Connection,
  type ConnectionHandler,
  ConnectionLimiter,
  type Env,
  FIRST_CLIENTS,
} from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { rateLimitedWarning } from '../http/rate-limited-warning.ts';
import { Login } from './auth/login.ts';
import { Neighbours } from './cluster/topology.ts';
import { ReadAhead } from './connection/read-ahead.ts';
import { Session } from './connection/session.ts';
import { Consistent } from './consistent/consistent-keys.ts';
import { Port } from './context.ts';
import { binaryOf, Keyspace } from './data/keyspace.ts';
import { encodeReply, Refusal } from './resp/reply.ts';

/** Options of {@link startRedisGateway}. */
export interface RedisGatewayOptions extends Address {
  /** The cluster's users, for authentication and permissions. Without them, every client has full access. */
  readonly users?: CoreUsers | undefined;
  /** How many nodes must store a write before it is acknowledged. A function is called for each write. Default: 1. */
  readonly copies?: number | (() => number) | undefined;
  /** The maximum number of concurrent connections. Default: 10,000. */
  readonly connectionsMax?: number | undefined;
  /** Stores keys that start with one of `prefixes` in the consensus core, which makes them strongly consistent. */
  readonly consistent?: { readonly core: Core; readonly prefixes: readonly string[] } | undefined;
  /** Receives changes made by clients, and commands denied by authentication or permissions. */
  readonly audit?: Audit | undefined;
}

/** A running Redis gateway. */
export interface RedisGateway {
  /** The listening address, with the actual port if port 0 was requested. */
  readonly address: Address;
  /** Stops listening, closes all connections, and waits up to two seconds for pending replies. */
  close(): Promise<void>;
}

const STORE = 'quorate/redis';
/** As long as a write waits for its copies. */
const ANSWERS_MS = 2000;
const LOOK_MS = 10;

/** Serves the Redis protocol (RESP2 and RESP3) for the data of `node`. Rejects if the port cannot be bound. */
export async function startRedisGateway(env: Env, node: DataNode, options: RedisGatewayOptions): Promise<RedisGateway> {
  const { host, port, copies: given = 1, connectionsMax, audit } = options;
  const copies = typeof given === 'function' ? given : () => given;
  const places = new ConnectionLimiter(connectionsMax);
  const keyspace = new Keyspace(node.cells(STORE, { copies: copies() }), () => env.clock.wall(), {
    copies,
    isInDoubt: () => node.isInDoubt,
  });
  const { core, prefixes = [] } = options.consistent ?? {};
  const consistent = core && prefixes.length > 0 ? new Consistent(env, core, prefixes.map(binaryOf)) : undefined;
  const gate = new Port({ env, node, keyspace, copies, connectionsMax, audit, consistent });
  await gate.expiry.reviewed;
  const tell = rateLimitedWarning(env.log);
  const listener = await env.net.listen({ host, port }, (connection) => {
    const { host: from } = connection.remote;
    const objection = connection.caller?.objection;
    if (objection !== undefined) return turnAway(connection, `NOAUTH ${objection}`);
    const { shortage } = connection;
    const full =
      shortage === 'most' || (shortage === 'some' && places.taken >= FIRST_CLIENTS)
        ? 'there are too few file descriptors: raise the limit (ulimit -n)'
        : places.objectionTo(from);
    if (full !== undefined) {
      tell(`redis port: refusing connections, ${full}`);
      gate.refused += 1;
      return turnAway(connection, `ERR max number of clients reached: ${full}`);
    }
    places.take(from);
    gate.connections += 1;
    const id = gate.connections;
    const ahead = new ReadAhead(connection, gate);
    const session = new Session(ahead, gate, {
      id,
      login: new Login(options.users, from, connection.caller?.commonName, audit),
      ended: () => {
        if (gate.clients.delete(id)) places.leave(from);
      },
    });
    gate.clients.set(id, session);
    ahead.handler = session;
    return ahead;
  });
  gate.port = listener.address.port;
  const reachable = { host: hostOf(node.address), port: gate.port };
  gate.neighbours = await Neighbours.join(node, reachable, gate.random);
  return {
    address: listener.address,
    close: async () => {
      const closed = listener.close();
      for (const client of [...gate.clients.values()]) client.leave();
      await untilAnswered(env, gate);
      for (const part of [gate, keyspace]) part[Symbol.dispose]();
      await gate.neighbours?.leave().catch(() => {});
      await closed;
    },
  };
}

/** The item of a pop whose answer is cut off is gone. */
async function untilAnswered({ clock, timers }: Env, { clients }: Port): Promise<void> {
  const until = clock.monotonic() + ANSWERS_MS;
  while ([...clients.values()].some(({ owed }) => owed > 0) && clock.monotonic() < until)
    await new Promise<void>((resolve) => timers.at(Instant.add(clock.monotonic(), LOOK_MS), resolve));
}

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

/** In the words that clients know. */
function turnAway(connection: Connection, why: string): ConnectionHandler {
  connection.write(encodeReply(new Refusal(why), 2));
  connection.close();
  return { data() {}, closed() {} };
}
