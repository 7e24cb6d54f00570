import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { type Audit, type Core, coreError } from '@quorate/cluster/core';
import type { Log } from '@quorate/env';
import { type Credentials, callerOf } from '@quorate/env/node';
import { checkSites, Sites } from '../http/sites.ts';
import { isAnnounced } from '../http/status.ts';
import { audited } from './audit/audited.ts';
import { connectionCallerOf } from './connection-caller.ts';
import { CallCounts } from './grpc/call-counts.ts';
import type { Method } from './grpc/method.ts';
import { serveGrpc } from './grpc/server.ts';
import type { GrpcServerOptions } from './grpc/server-options.ts';
import { GrpcCode, GrpcError } from './grpc/status.ts';
import type { Http2Connection } from './h2/connection.ts';
import { Http1Server } from './http1/server.ts';
import { MethodsByCaller } from './methods-by-caller.ts';
import { OpenStreams } from './open-streams.ts';
import { listen } from './port.ts';
import { authService } from './services/auth.ts';
import { Headers } from './services/call-support.ts';
import { clusterService } from './services/cluster.ts';
import { electionService } from './services/election.ts';
import { healthService, isServing } from './services/health.ts';
import { kvService } from './services/kv.ts';
import { leaseService } from './services/lease.ts';
import { lockService } from './services/lock.ts';
import { maintenanceService } from './services/maintenance.ts';
import { Waiters } from './services/waiters.ts';
import { watchService } from './services/watch.ts';
import { checkDuration } from './timers.ts';
import { toGrpcError } from './translate/errors.ts';
import { checkEtcdVersion, ETCD_VERSION } from './version.ts';

/** Options of {@link startEtcdGateway}. */
export interface EtcdGatewayOptions {
  /** The address to listen on. */
  readonly host: string;
  /** The port to listen on. 0 selects a free port. */
  readonly port: number;
  readonly log: Log;
  /** The interval between progress notifications to an idle watcher that requested them. Default: 600,000 ms. */
  readonly progressIntervalMs?: number;
  /** How long streams that require a leader stay open after the leader is lost. Default: 3,000 ms. */
  readonly leaderLossToleranceMs?: number;
  /** Other origins and host names whose web pages may call this port over HTTP/1.1. `*` allows all. */
  readonly allowedSites?: readonly string[];
  /** The URL advertised to clients. The member reports itself unhealthy until the member list contains it. */
  readonly clientUrl?: string | undefined;
  /**
   * The etcd version reported to clients, 3.4.0 or later. Some clients select features by it. Default: `ETCD_VERSION`.
   */
  readonly etcdVersion?: string | undefined;
  /** Enables TLS. Clients must present a certificate unless the credentials have `anyClient` or `plainToo` set. */
  readonly credentials?: Credentials | undefined;
  /** Whether connections between nodes use TLS, in which case peer URLs start with `https`. Default: false. */
  readonly hasSecurePeers?: boolean | undefined;
  /** Receives changes made by clients, and requests denied by authentication or permissions. */
  readonly audit?: Audit | undefined;
  /** The maximum number of concurrent connections. Default: 10,000. */
  readonly connectionsMax?: number | undefined;
}

/** A running etcd gateway. */
export interface EtcdGateway {
  /** The listening address, with the actual port if port 0 was requested. */
  readonly address: { readonly host: string; readonly port: number };
  /**
   * Stops listening, ends all streams, waits up to one second for calls in flight, and closes all connections.
   * Idempotent.
   */
  close(): Promise<void>;
}

/** etcd's request size limit of 1.5 MiB, plus its allowance of 512 KiB for gRPC overhead. */
const MESSAGE_MAX_BYTES = 2 * 1024 * 1024;
const CONCURRENT_STREAMS_MAX = 10_000;
const LEADER_LOSS_TOLERANCE_MS = 3000;
const CLOSE_GRACE_MS = 1000;

/** Serves the etcd v3 protocol for `core`, with gRPC and HTTP/1.1 on one port. Rejects if the port cannot be bound. */
export async function startEtcdGateway(core: Core, options: EtcdGatewayOptions): Promise<EtcdGateway> {
  checkSites(options.allowedSites);
  const { etcdVersion = ETCD_VERSION } = options;
  checkEtcdVersion(etcdVersion);
  checkDuration('progressIntervalMs', options.progressIntervalMs);
  checkDuration('leaderLossToleranceMs', options.leaderLossToleranceMs);
  const streams = new OpenStreams(core, options.leaderLossToleranceMs ?? LEADER_LOSS_TOLERANCE_MS);
  const isHealthy = (): boolean => isServing(core) && isAnnounced(core, options.clientUrl);
  const waiters: Waiters[] = [];
  const methods = new MethodsByCaller(core, (callersCore) =>
    methodsOf(callersCore, waiters, { ...options, etcdVersion }, isHealthy),
  );
  const grpc: GrpcServerOptions = {
    methods: new Map(
      Array.from(audited(methods.all, core, options.audit), ([path, method]) => [path, streams.guard(method)]),
    ),
    messageMaxBytes: MESSAGE_MAX_BYTES,
    counts: new CallCounts(),
    concurrentStreamsMax: CONCURRENT_STREAMS_MAX,
    admit: streams.admit,
    admitMore: (requests, bytes) => {
      if (core.hasRoomFor?.(requests, bytes) === false) throw coreError('too-many-requests');
    },
    translateError: (error, context) => toGrpcError(error, context, options.log),
  };
  const connections = new Set<Http2Connection>();
  const http2 = (socket: Socket, head: Buffer): void => {
    const connection = serveGrpc(socket, optionsFor(socket, grpc), (reason) => {
      connections.delete(connection);
      if (reason !== undefined) logEnd(options.log, socket, reason);
    });
    connections.add(connection);
    connection.receive(head);
  };
  const { host, port: wanted, log } = options;
  const port = await listen({
    host,
    port: wanted,
    log,
    credentials: options.credentials,
    connectionsMax: options.connectionsMax,
    http2,
    http1: (socket, head) => http1.take(socket, head),
  }).catch((error: unknown) => {
    streams[Symbol.dispose]();
    throw error;
  });
  const http1 = new Http1Server({
    core,
    grpc,
    sites: new Sites(port.address.host, options.allowedSites),
    isHealthy,
    etcdVersion,
  });
  let closing: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    const closed = port.close();
    // Watches and lock waits can last indefinitely, so end them explicitly.
    streams[Symbol.dispose]();
    for (const waiting of waiters) waiting[Symbol.dispose]();
    await closeConnections(connections, http1);
    await closed;
  };
  return {
    address: port.address,
    close() {
      closing ??= close();
      return closing;
    },
  };
}

function methodsOf(
  core: Core,
  allWaiters: Waiters[],
  options: EtcdGatewayOptions & { readonly etcdVersion: string },
  isHealthy: () => boolean,
): ReadonlyMap<string, Method> {
  const headers = new Headers(core);
  const waiters = new Waiters(core);
  allWaiters.push(waiters);
  const { progressIntervalMs } = options;
  const methods = [
    ...kvService(core, headers),
    ...watchService(core, headers, progressIntervalMs === undefined ? {} : { progressIntervalMs }),
    ...leaseService(core, headers),
    ...clusterService(core, headers, options.hasSecurePeers),
    ...maintenanceService(core, headers, options),
    ...authService(core, headers),
    ...lockService(core, headers, waiters),
    ...electionService(core, headers, waiters),
    ...healthService(isHealthy),
  ];
  return new Map(methods);
}

/** Returns the options for one connection. If its client certificate was rejected, every call fails with the reason. */
function optionsFor(socket: Socket, options: GrpcServerOptions): GrpcServerOptions {
  const objection = callerOf(socket)?.objection;
  const caller = connectionCallerOf(socket);
  if (objection === undefined) return { ...options, caller };
  return { ...options, caller, refusal: new GrpcError(GrpcCode.unauthenticated, objection) };
}

function logEnd(log: Log, socket: Socket, reason: Error): void {
  // A connection reset usually means that the client was killed, which is not worth a warning.
  if ((reason as NodeJS.ErrnoException).code === 'ECONNRESET') return;
  log.warn('etcd connection ended', { peer: `${socket.remoteAddress}:${socket.remotePort}`, reason: reason.message });
}

/** Gives calls in flight a short grace period, then closes the remaining connections. */
async function closeConnections(connections: ReadonlySet<Http2Connection>, http1: Http1Server): Promise<void> {
  for (const connection of [...connections]) connection.closeGracefully();
  const deadline = performance.now() + CLOSE_GRACE_MS;
  while (connections.size + http1.connectionCount > 0 && performance.now() < deadline) {
    http1.closeIdle();
    await pause(10);
  }
  for (const connection of [...connections]) connection.destroy();
  http1.closeAll();
}
