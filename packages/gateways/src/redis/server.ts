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
import { rateLimitedWarning } from '../http/rate-limited-warning.ts';
import { Login } from './auth/login.ts';
import { Topology } from './cluster/topology.ts';
import { ReadAhead } from './connection/read-ahead.ts';
import { Session } from './connection/session.ts';
import { ConsistentKeys } from './consistent/consistent-keys.ts';
import { GatewayContext } from './context.ts';
import { Keyspace, textToBinary } from './data/keyspace.ts';
import { encodeReply } from './resp/encoder.ts';
import { ErrorReply } from './resp/reply.ts';
import { waitWhile } from './timing.ts';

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
  context.ownership.roster.setPresent(await Topology.members(node));
  const warn = rateLimitedWarning(env.log);
  const accept = (connection: Connection): ConnectionHandler => {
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
      onClosed: () => {
        if (context.clients.delete(id)) limiter.leave(from);
      },
    });
    context.clients.set(id, session.client);
    ahead.handler = session;
    return ahead;
  };
  const listener = await env.net.listen({ host, port }, accept).catch(async (error: unknown) => {
    for (const part of [context, keyspace]) part[Symbol.dispose]();
    await context.ownership.close();
    throw error;
  });
  context.port = listener.address.port;
  const reachable = { host: hostOf(node.address), port: context.port };
  context.topology = await Topology.join(node, reachable, context.random, context.ownership.roster);
  return {
    address: listener.address,
    close: async () => {
      const closed = listener.close();
      for (const client of [...context.clients.values()]) client.disconnect();
      // An item is lost if the reply of its pop is never sent.
      await waitWhile(
        env,
        () => [...context.clients.values()].some(({ pendingReplies }) => pendingReplies > 0),
        DRAIN_MS,
      );
      for (const part of [context, keyspace]) part[Symbol.dispose]();
      await context.topology?.leave().catch(() => {});
      await context.ownership.close();
      await closed;
    },
  };
}

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

/** Sends an error that Redis clients recognise, and closes the connection. */
function rejectConnection(connection: Connection, message: string): ConnectionHandler {
  for (const chunk of encodeReply(new ErrorReply(message), 2)) connection.write(chunk);
  connection.close();
  return { data() {}, closed() {} };
}
