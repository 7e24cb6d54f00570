/**
 * Decides which web pages may call an HTTP port.
 *
 * A browser lets any page send a simple POST without a preflight, so the server checks the `Origin` header. A port on
 * loopback also checks `Host`, against DNS rebinding: an attacker's name that resolves to 127.0.0.1 would make the
 * attacker's page look same-origin.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP } from 'node:net';
import { objectionTo } from './secure.ts';
import { faultOf } from './target.ts';

const ORIGIN = /^[a-z][a-z\d+.-]*:\/\/(.+)$/;
const HOST = /^(\[[\da-f:.]+\]|[^\s/?#@,:[\]]+?)\.?(?::\d{1,5})?$/;
const LOOPBACK = /^(?:(?:.+\.)?localhost|\[::1\]|127(?:\.\d{1,3}){3})$/;

/** `https://app.example:8443` → `app.example:8443` */
const hostOf = (origin: string): string => ORIGIN.exec(origin)?.[1] ?? origin;
/** `app.example:8443` → `app.example`. Undefined if the text is not a host. */
const nameOf = (host: string): string | undefined => HOST.exec(host)?.[1];

/**
 * Whether `text` is a valid entry of `allowedSites`: an origin such as `https://app.example:8443`, a host with or
 * without a port, or `*`.
 */
export const isSite = (text: string): boolean => nameOf(hostOf(text.toLowerCase())) !== undefined;

/**
 * Validates `allowedSites`.
 *
 * @throws TypeError that names the first invalid entry.
 */
export function checkSites(allowed: readonly string[] = []): void {
  const wrong = allowed.find((site) => !isSite(site));
  if (wrong !== undefined) throw new TypeError(`allowedSites: expected an origin, a host name or *, got "${wrong}"`);
}

/** The origin and host checks of one port. */
export class Sites {
  readonly #onLoopback: boolean;
  readonly #all: boolean;
  /** The configured origins, hosts and names, in lower case. */
  readonly #allowed: ReadonlySet<string>;
  readonly #allowedNames: ReadonlySet<string>;

  /** `address` is the address that the port is bound to. */
  constructor(address: string, allowed: readonly string[] = []) {
    checkSites(allowed);
    const sites = allowed.map((site) => site.toLowerCase());
    this.#onLoopback = /^(?:::1|(?:::ffff:)?127\..*)$/.test(address);
    this.#all = sites.includes('*');
    this.#allowed = new Set(sites);
    this.#allowedNames = new Set(sites.map((site) => nameOf(hostOf(site))!));
  }

  /** Returns why the request must be refused, or undefined if it is allowed. */
  refusal({ headers }: IncomingMessage): string | undefined {
    if (this.#all) return undefined;
    const host = headers.host?.toLowerCase() ?? '';
    // Browsers always send `Host`, so a request without it does not come from a web page.
    if (this.#onLoopback && host !== '' && !this.#isOwn(nameOf(host)))
      return `host "${headers.host}" is not allowed on a loopback port: ${ADVICE}`;
    const { origin } = headers;
    if (origin === undefined || isSame(hostOf(origin.toLowerCase()), host) || this.allows(origin)) return undefined;
    return `requests from the origin ${origin} are not allowed: ${ADVICE}`;
  }

  /** Whether a `Host` name is safe. IP addresses are, because DNS rebinding needs a name. */
  #isOwn(name: string | undefined): boolean {
    if (name === undefined) return false;
    return LOOPBACK.test(name) || isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0 || this.#allowedNames.has(name);
  }

  /** Whether `allowedSites` includes this origin. */
  allows(origin: string): boolean {
    const site = origin.toLowerCase();
    const host = hostOf(site);
    return this.#all || [site, host, nameOf(host) ?? ''].some((form) => this.#allowed.has(form));
  }
}

const ADVICE = 'add it to allowedSites';

/** Compares two hosts, treating all loopback names with the same port as equal. */
function isSame(one: string, other: string): boolean {
  if (one === other) return true;
  const [name = '', otherName = ''] = [nameOf(one), nameOf(other)];
  return LOOPBACK.test(name) && LOOPBACK.test(otherName) && one.slice(name.length) === other.slice(otherName.length);
}

/**
 * Handles the requests that must not reach a route, and returns true for them. It passes malformed requests, missing
 * certificates and disallowed sites to `refuse`, and answers CORS preflights itself. `publicPaths` need no client
 * certificate.
 */
export function guard(
  sites: Sites,
  request: IncomingMessage,
  response: ServerResponse,
  refuse: (status: 400 | 403 | 501, reason: string) => void,
  publicPaths: readonly string[] = [],
): boolean {
  const fault = faultOf(request);
  if (fault !== undefined) {
    refuse(fault.status, fault.reason);
    return true;
  }
  const reason = objectionTo(request, publicPaths) ?? sites.refusal(request);
  if (reason !== undefined) {
    refuse(403, reason);
    return true;
  }
  const { origin } = request.headers;
  if (origin === undefined || !sites.allows(origin)) return false;
  response.setHeader('access-control-allow-origin', origin);
  response.setHeader('vary', 'origin');
  if (request.method !== 'OPTIONS') return false;
  response.writeHead(204, {
    'access-control-allow-methods': 'GET, HEAD, POST',
    'access-control-allow-headers': 'accept, authorization, content-type, grpc-timeout',
  });
  response.end();
  return true;
}
