/** TLS for an HTTP server. */
import type { IncomingMessage, Server } from 'node:http';
import { type Credentials, callerOf, secureServer } from '@quorate/env/node';
import { pathOf } from './target.ts';

/**
 * Health probes need no client certificate, because orchestrators often have none and the responses contain no stored
 * data.
 */
const PROBES: readonly string[] = ['/health', '/ready', '/livez', '/readyz'];

/** Makes the server accept TLS on its port. `connection` listeners that are added later receive the raw sockets. */
export function secure(server: Server, credentials: Credentials): Disposable {
  return secureServer(server, credentials, ['http/1.1']);
}

/**
 * Returns why the request's connection is not authorised, or undefined if it is. Like the probes, `publicPaths` need
 * TLS but no client certificate.
 */
export function objectionTo(request: IncomingMessage, publicPaths: readonly string[] = []): string | undefined {
  const caller = callerOf(request.socket);
  if (caller?.objection === undefined) return undefined;
  const path = pathOf(request.url ?? '/');
  return caller.isEncrypted && (PROBES.includes(path) || publicPaths.includes(path)) ? undefined : caller.objection;
}
