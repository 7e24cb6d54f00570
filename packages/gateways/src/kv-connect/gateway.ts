/** The KV Connect port. Deno speaks HTTP/2 with prior knowledge, and the npm client HTTP/1.1. */

import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createHttp2Server, type Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Audit, CoreUsers, Principal } from '@quorate/cluster/core';
import { KV_LIMITS, type KvEnv, type KvStore } from '@quorate/cluster/kv';
import type { Address, Log } from '@quorate/env';
import { type Credentials, callerOf } from '@quorate/env/node';
import { listen } from '../etcd/port.ts';
import { IDLE_TIMEOUT_MS } from '../http/idle.ts';
import { checkSites, Sites } from '../http/sites.ts';
import { type Request, type Response, sendText } from './exchange.ts';
import { Logins } from './logins.ts';
import { KvConnectService } from './service.ts';

/** Options of {@link startKvConnectGateway}. */
export interface KvConnectGatewayOptions {
  /** The address to listen on. */
  readonly host: string;
  /** The port to listen on, or 0 for any free port. */
  readonly port: number;
  /** The cluster's users. While authentication is disabled, any access token is accepted. */
  readonly users: CoreUsers;
  /** Returns the store with the permissions of `who`. The gateway keeps it for later requests. */
  storeFor(who: Principal): KvStore;
  /** Determines the database id that clients see. Default: 0. */
  readonly clusterId?: number | undefined;
  /** Other host names under which a port on loopback may be called. `*` allows all. */
  readonly allowedSites?: readonly string[] | undefined;
  /** Enables TLS. Clients must present a certificate unless the credentials have `anyClient` or `plainToo` set. */
  readonly credentials?: Credentials | undefined;
  /** Receives changes made by clients, and requests denied by authentication or permissions. */
  readonly audit?: Audit | undefined;
  /** The maximum number of concurrent connections. Default: 10,000. */
  readonly connectionsMax?: number | undefined;
}

/** A running KV Connect port. */
export interface KvConnectGateway {
  /** The listening address, with the actual port if port 0 was requested. */
  readonly address: Address;
  /** Ends all watches, waits for other requests in flight, and closes all connections. Idempotent. */
  close(): Promise<void>;
}

const CONCURRENT_STREAMS_MAX = 1000;
const SESSION_MEMORY_MEGABYTES = 100;
/** HTTP/2's default windows allow only 64 KiB per round trip. These hold a whole commit, and several at once. */
const STREAM_WINDOW_BYTES = KV_LIMITS.commitBytes;
const SESSION_WINDOW_BYTES = 16 * 1024 * 1024;
const HEADERS_TIMEOUT_MS = 30_000;
/** Longer than a commit can take. Deno resends a write whose connection breaks, and it could be applied twice. */
const CLOSE_GRACE_MS = 6000;

/** Serves the protocol of Deno KV. Rejects if the port cannot be bound. */
export async function startKvConnectGateway(
  env: KvEnv & { readonly log: Log },
  options: KvConnectGatewayOptions,
): Promise<KvConnectGateway> {
  const { host, credentials, connectionsMax, audit, clusterId = 0 } = options;
  checkSites(options.allowedSites);
  const logins = new Logins(options.users, options.storeFor);
  const service = new KvConnectService({ env, logins, audit, databaseId: databaseIdOf(clusterId) });
  const sockets = new Set<Socket>();
  const sessions = new Map<Http2Session, Socket>();
  const responses = new Set<Response>();
  let closing: Promise<void> | undefined;

  const serve = (request: Request, response: Response, socket: Socket): void => {
    responses.add(response);
    response.once('close', () => responses.delete(response));
    const caller = callerOf(socket);
    const { headers } = request;
    const site = { headers: { origin: headers.origin, host: headers[':authority'] ?? headers.host } };
    const refusal = caller?.objection ?? sites.refusal(site as IncomingMessage);
    if (refusal !== undefined) sendText(response, 403, refusal);
    else if (closing !== undefined) sendText(response, 503, 'the node is stopping');
    else
      void service.handle(request, response, { address: socket.remoteAddress ?? '', certificate: caller?.commonName });
  };
  const http1 = createServer(
    { headersTimeout: HEADERS_TIMEOUT_MS, keepAliveTimeout: IDLE_TIMEOUT_MS },
    (request, response) => serve(request, response, request.socket),
  );
  const http2 = createHttp2Server(
    {
      settings: { maxConcurrentStreams: CONCURRENT_STREAMS_MAX, initialWindowSize: STREAM_WINDOW_BYTES },
      maxSessionMemory: SESSION_MEMORY_MEGABYTES,
    },
    (request, response) => serve(request, response, sessions.get(request.stream.session!)!),
  );
  const adopt = (socket: Socket, head: Buffer): void => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    socket.pause().unshift(head);
  };
  const port = await listen({
    ...{ name: 'KV Connect', host, port: options.port, log: env.log, credentials, connectionsMax },
    http1(socket, head) {
      adopt(socket, head);
      http1.emit('connection', socket);
      socket.resume();
    },
    http2(socket, head) {
      adopt(socket, head);
      // A request exposes only a proxy of its socket, which does not identify the caller.
      const remember = (session: Http2Session): void => {
        sessions.set(session, socket);
        session.once('connect', () => session.setLocalWindowSize(SESSION_WINDOW_BYTES));
        session.once('close', () => sessions.delete(session));
      };
      http2.once('session', remember).emit('connection', socket);
      http2.off('session', remember);
    },
  });
  const sites = new Sites(port.address.host, options.allowedSites);
  // Node.js starts enforcing `headersTimeout` on this event, and this server never calls `listen`.
  http1.emit('listening');

  const close = async (): Promise<void> => {
    const closed = port.close();
    for (const session of sessions.keys()) session.close();
    const deadline = performance.now() + CLOSE_GRACE_MS;
    while (responses.size > 0 && performance.now() < deadline) {
      service.endWatches();
      await pause(10);
    }
    http1.close();
    for (const session of sessions.keys()) session.destroy();
    for (const socket of sockets) socket.destroy();
    await closed;
  };
  return { address: port.address, close: () => (closing ??= close()) };
}

/** A UUID of version 8, whose content is free. */
function databaseIdOf(clusterId: number): string {
  const digits = clusterId.toString(16).padStart(16, '0');
  return `${digits.slice(0, 8)}-${digits.slice(8, 12)}-8000-8000-00000000${digits.slice(12)}`;
}
