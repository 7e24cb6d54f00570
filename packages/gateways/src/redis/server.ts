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
import { Topology } from './cluster/topology.ts';
import { ReadAhead } from './connection/read-ahead.ts';
import { Session } from './connection/session.ts';
import { ConsistentKeys } from './consistent/consistent-keys.ts';
import { GatewayContext } from './context.ts';
import { Keyspace, textToBinary } from './data/keyspace.ts';
import { ErrorReply, encodeReply } from './resp/reply.ts';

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
/** The time that a write can wait for its replicas. */
const DRAIN_MS = 2000;
const POLL_MS = 10;

/** Serves the Redis protocol (RESP2 and RESP3) for the data of `node`. Rejects if the port cannot be bound. */
export async function startRedisGateway(env: Env, node: DataNode, options: RedisGatewayOptions): Promise<RedisGateway> {
  const { host, port, copies: given = 1, connectionsMax, audit } = options;
  const copies = typeof given === 'function' ? given : () => given;
  const limiter = new ConnectionLimiter(connectionsMax);
  const keyspace = new Keyspace(node.cells(STORE, { copies: copies() }), () => env.clock.wall(), {
    copies,
    isInDoubt: () => node.isInDoubt,
  });
  const { core, prefixes = [] } = options.consistent ?? {};
  const consistent =
    core && prefixes.length > 0 ? new ConsistentKeys(env, core, prefixes.map(textToBinary)) : undefined;
  const context = new GatewayContext({ env, node, keyspace, copies, connectionsMax, audit, consistent });
  await context.expiry.reviewed;
  const warn = rateLimitedWarning(env.log);
  const listener = await env.net.listen({ host, port }, (connection) => {
    const { host: from } = connection.remote;
    const denial = connection.caller?.objection;
    if (denial !== undefined) return rejectConnection(connection, `NOAUTH ${denial}`);
    const { shortage } = connection;
    const full =
      shortage === 'most' || (shortage === 'some' && limiter.taken >= FIRST_CLIENTS)
        ? 'there are too few file descriptors: raise the limit (ulimit -n)'
        : limiter.objectionTo(from);
    if (full !== undefined) {
      warn(`redis port: refusing connections, ${full}`);
      context.refused += 1;
      return rejectConnection(connection, `ERR max number of clients reached: ${full}`);
    }
    limiter.take(from);
    context.connections += 1;
    const id = context.connections;
    const ahead = new ReadAhead(connection, context);
    const session = new Session(ahead, context, {
      id,
      login: new Login(options.users, from, connection.caller?.commonName, audit),
      ended: () => {
        if (context.clients.delete(id)) limiter.leave(from);
      },
    });
    context.clients.set(id, session);
    ahead.handler = session;
    return ahead;
  });
  context.port = listener.address.port;
  const reachable = { host: hostOf(node.address), port: context.port };
  context.topology = await Topology.join(node, reachable, context.random);
  return {
    address: listener.address,
    close: async () => {
      const closed = listener.close();
      for (const client of [...context.clients.values()]) client.disconnect();
      await waitForReplies(env, context);
      for (const part of [context, keyspace]) part[Symbol.dispose]();
      await context.topology?.leave().catch(() => {});
      await closed;
    },
  };
}

/** Waits for pending replies, because an item is lost if the reply of its pop is never sent. */
async function waitForReplies({ clock, timers }: Env, { clients }: GatewayContext): Promise<void> {
  const until = clock.monotonic() + DRAIN_MS;
  while ([...clients.values()].some(({ pendingReplies }) => pendingReplies > 0) && clock.monotonic() < until)
    await new Promise<void>((resolve) => timers.at(Instant.add(clock.monotonic(), POLL_MS), resolve));
}

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

/** Sends an error that Redis clients recognise, and closes the connection. */
function rejectConnection(connection: Connection, message: string): ConnectionHandler {
  connection.write(encodeReply(new ErrorReply(message), 2));
  connection.close();
  return { data() {}, closed() {} };
}
