/** The HTTP server of `quorate dashboard`. */

import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import { formatAddress } from '@quorate/cluster/client';
import { hasAccessToken, isSameSecret } from '@quorate/dashboard/cluster-api';
import type { DashboardApi } from '@quorate/dashboard/internal';
import { handlerOf, type Reply, Router, refusalReply, send } from '@quorate/dashboard/internal';
import { queryOf } from '@quorate/gateways/internal';

export interface ServerSettings {
  readonly host: string;
  readonly port: number;
  /** The names to accept in the `Host` header, besides `localhost` and IP addresses. */
  readonly allowedHosts: readonly string[];
  /** A password for HTTP basic authentication with any user name, or a token that the printed URL contains. */
  readonly access: { readonly kind: 'password' | 'token'; readonly secret: string };
  readonly isReadOnly: boolean;
  /** Removes the database's credentials from an error. */
  redact(error: unknown): unknown;
}

export interface DashboardServer extends Disposable {
  readonly url: string;
}

export async function startDashboardServer(api: DashboardApi, settings: ServerSettings): Promise<DashboardServer> {
  const handler = handlerOf(
    new Router(api, async () => (settings.isReadOnly ? 'read-only' : true), { redact: settings.redact }),
  );
  const server = createServer((request, response) => {
    const refusal = refusalOf(request, settings);
    if (refusal === undefined) handler(request, response);
    else send(response, refusal);
  });
  const { host, port, access } = settings;
  await once(server.listen(port, host), 'listening').catch((cause: NodeJS.ErrnoException) => {
    const why = cause.code === 'EADDRINUSE' ? 'the port is in use; choose another with --port' : cause.message;
    throw new Error(`cannot listen on ${formatAddress({ host, port })}: ${why}`, { cause });
  });
  const query = access.kind === 'token' ? `?token=${encodeURIComponent(access.secret)}` : '';
  return {
    url: `http://${formatAddress({ host, port: (server.address() as AddressInfo).port })}/${query}`,
    [Symbol.dispose]() {
      server.close();
      server.closeAllConnections();
    },
  };
}

function refusalOf(request: IncomingMessage, { host, allowedHosts, access }: ServerSettings): Reply | undefined {
  const { headers, url = '' } = request;
  // In a DNS rebinding attack, another site points its own name at this address, and so becomes the same origin.
  const name = (headers.host ?? '')
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase();
  if (isIP(name) === 0 && !['localhost', host, ...allowedHosts].some((each) => each.toLowerCase() === name))
    return refusalReply(url, 421, `The host name ${name} is not allowed. If it is yours, pass it to --allow-host.`);
  // The page and its files have no data. They load without the token, which the page keeps in local storage.
  if (access.kind === 'token' && queryOf(url).has('api') && !hasAccessToken(request, access.secret))
    return refusalReply(url, 403, 'Open the URL that the command printed. It contains the current access token.');
  if (access.kind === 'password' && !hasPassword(headers.authorization, access.secret))
    return refusalReply(url, 401, 'A password is required.', {
      'www-authenticate': 'Basic realm="Quorate", charset="UTF-8"',
    });
  return undefined;
}

function hasPassword(authorization: string | undefined, password: string): boolean {
  const credentials = Buffer.from(/^basic (.*)$/i.exec(authorization ?? '')?.[1] ?? '', 'base64').toString();
  return isSameSecret(credentials.slice(credentials.indexOf(':') + 1), password);
}
