/** The default key of `limitRequests`: the client's IP address, as far as the framework can vouch for it. */

/** A subscriber usually controls a whole IPv6 prefix of this many hexadecimal digits, that is, 56 bits. */
const PREFIX_DIGITS = 14;

/** Returns one key for all spellings of an address, and for all IPv6 addresses of one subscriber. */
export function keyOfAddress(address: string): string {
  // Some proxies append the client's port, which changes with every connection.
  const host = /^\[(.*)\](?::\d+)?$/.exec(address)?.[1] ?? address.replace(/^([\d.]+):\d+$/, '$1');
  // The URL parser validates the address, and turns an embedded IPv4 address into groups.
  const url = `http://[${host.replace(/%.*/s, '')}]`;
  if (!host.includes(':') || !URL.canParse(url)) return host;
  const [head, tail] = new URL(url).hostname
    .slice(1, -1)
    .split('::')
    .map((part) => part.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')));
  const digits = head! + (tail ?? '').padStart(32 - head!.length, '0');
  if (digits.startsWith('00000000000000000000ffff'))
    return [24, 26, 28, 30].map((at) => Number.parseInt(digits.slice(at, at + 2), 16)).join('.');
  const prefix = digits.slice(0, PREFIX_DIGITS).padEnd(16, '0');
  return `${prefix.match(/.{4}/g)!.join(':')}::/56`;
}

/** The parts of an Express or Fastify request that identify its client. */
export interface NodeRequest {
  readonly ip?: string | undefined;
  readonly socket?: { readonly remoteAddress?: string | undefined };
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly app?: { get?(setting: string): unknown };
}

const TRUSTS_ALL =
  "Express has 'trust proxy' set to true, so clients can forge req.ip. limitRequests() uses the last address in X-Forwarded-For instead: set 'trust proxy' to the number of your proxies";
const UNTRUSTED_PROXY =
  "limitRequests() ignores X-Forwarded-For, so all clients behind a proxy share one limit: set 'trust proxy' in Express or trustProxy in Fastify, or pass a key function";

export function addressOfNodeRequest(request: NodeRequest, warn: (message: string) => void): string | undefined {
  const [peer, forwarded] = [request.socket?.remoteAddress, request.headers['x-forwarded-for']];
  const address = request.ip ?? peer;
  if (forwarded === undefined) return address;
  // Only the last entry was written by the proxy itself.
  const nearest = String(forwarded).split(',').at(-1)!.trim();
  if (request.app?.get?.('trust proxy') === true) {
    warn(TRUSTS_ALL);
    return nearest;
  }
  if (address === peer && nearest !== peer) warn(UNTRUSTED_PROXY);
  return address;
}

/** The parts of a Hono context that identify its client. `env` depends on the runtime. */
export interface HonoRequest {
  readonly env?: unknown;
  readonly req: { readonly raw: unknown; header(name: string): string | undefined };
}

export function addressOfHonoRequest({ env, req }: HonoRequest, warn: (message: string) => void): string | undefined {
  if (req.header('x-forwarded-for') !== undefined) warn(UNTRUSTED_PROXY);
  const server = Object(Object(env).server ?? env);
  // Node.js, Bun and Deno.
  return server.incoming?.socket?.remoteAddress ?? server.requestIP?.(req.raw)?.address ?? server.remoteAddr?.hostname;
}
