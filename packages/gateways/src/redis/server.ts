/** The data that needs no leader, for clients of Redis. */

import type { Audit, Core, CoreUsers } from '@quorate/cluster/core';
import type { DataNode } from '@quorate/cluster/store';
import {
  type Address,
  ClientPlaces,
  type Connection,
  type ConnectionHandler,
  type Env,
  FIRST_CLIENTS,
} from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import { rateLimitedWarning } from '../http/rate-limited-warning.ts';
import { Consistent } from './consistent/consistent.ts';
import { binaryOf, Keyspace } from './keyspace.ts';
import { Login } from './login.ts';
import { Neighbours } from './neighbours.ts';
import { Port } from './port.ts';
import { ReadAhead } from './read-ahead.ts';
import { encodeReply, Refusal } from './reply.ts';
import { Session } from './session.ts';

export interface RedisGatewayOptions extends Address {
  /** Of the cluster. Without them everybody is let in. */
  readonly users?: CoreUsers | undefined;
  /** How many nodes must have a write before it is answered. Default 1. A function is asked for each write. */
  readonly copies?: number | (() => number) | undefined;
  /** Clients at the same time. Default 10,000. */
  readonly connectionsMax?: number | undefined;
  /** Keys that begin with one of the prefixes are kept by the core. */
  readonly consistent?: { readonly core: Core; readonly prefixes: readonly string[] } | undefined;
  /** Hears what clients change, and what they are refused for who they are. */
  readonly audit?: Audit | undefined;
}

export interface RedisGateway {
  readonly address: Address;
  /** Accepts no more, and closes what is open. */
  close(): Promise<void>;
}

const STORE = 'quorate/redis';
/** As long as a write waits for its copies. */
const ANSWERS_MS = 2000;
const LOOK_MS = 10;

export async function startRedisGateway(env: Env, node: DataNode, options: RedisGatewayOptions): Promise<RedisGateway> {
  const { host, port, copies: given = 1, connectionsMax, audit } = options;
  const copies = typeof given === 'function' ? given : () => given;
  const places = new ClientPlaces(connectionsMax);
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
      tell(`redis port: clients are turned away, ${full}`);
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
