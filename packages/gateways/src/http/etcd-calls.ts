/** Serves etcd's JSON API on the HTTP port, because the dashboard may only call its own origin. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Audit, Core } from '@quorate/cluster/core';
import type { Log } from '@quorate/env';
import { audited } from '../etcd/audit/audited.ts';
import type { Method } from '../etcd/grpc/method.ts';
import type { GrpcServerOptions } from '../etcd/grpc/server-options.ts';
import { serveJson } from '../etcd/http1/json-gateway.ts';
import { JSON_ROUTES } from '../etcd/http1/routes.ts';
import { MethodsByCaller } from '../etcd/methods-by-caller.ts';
import { Headers } from '../etcd/services/call-support.ts';
import { clusterService } from '../etcd/services/cluster.ts';
import { kvService } from '../etcd/services/kv.ts';
import { leaseService } from '../etcd/services/lease.ts';
import { maintenanceService } from '../etcd/services/maintenance.ts';
import { watchService } from '../etcd/services/watch.ts';
import { toGrpcError } from '../etcd/translate/errors.ts';

/** The read-only calls. Every other call is treated as a write. */
const READS: ReadonlySet<string> = new Set([
  '/v3/kv/range',
  '/v3/watch',
  '/v3/lease/timetolive',
  '/v3/lease/leases',
  '/v3/cluster/member/list',
  '/v3/maintenance/status',
]);
const MESSAGE_MAX_BYTES = 2 * 1024 * 1024;

function methodsOf(core: Core, hasSecurePeers: boolean | undefined): ReadonlyMap<string, Method> {
  const headers = new Headers(core);
  return new Map([
    ...kvService(core, headers),
    ...watchService(core, headers),
    ...leaseService(core, headers),
    ...clusterService(core, headers, hasSecurePeers),
    ...maintenanceService(core, headers),
  ]);
}

interface LiveCallsOptions {
  readonly log: Log;
  readonly audit?: Audit | undefined;
  /** Whether connections between nodes use TLS. */
  readonly hasSecurePeers?: boolean | undefined;
}

export class LiveCalls {
  readonly #options: GrpcServerOptions;

  constructor(core: Core, { log, audit, hasSecurePeers }: LiveCallsOptions) {
    const methods = new MethodsByCaller(core, (callersCore) => methodsOf(callersCore, hasSecurePeers));
    this.#options = {
      methods: audited(methods.all, core, audit, 'page'),
      messageMaxBytes: MESSAGE_MAX_BYTES,
      concurrentStreamsMax: 1,
      translateError: (error, context) => toGrpcError(error, context, log),
    };
  }

  has(path: string): boolean {
    return this.#options.methods.has(JSON_ROUTES.get(path) ?? '');
  }

  isRead(path: string): boolean {
    return READS.has(path);
  }

  answer(path: string, request: IncomingMessage, response: ServerResponse): void {
    const method = this.#options.methods.get(JSON_ROUTES.get(path)!)!;
    // Disable the socket timeout, because a watch may have no events for a long time.
    if (method.kind === 'stream') request.socket.setTimeout(0);
    serveJson(request, response, method, this.#options);
  }
}
