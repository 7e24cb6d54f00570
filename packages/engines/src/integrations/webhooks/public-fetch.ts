/** Keeps a URL that someone else has chosen from reaching the application's own machine and network. */
import dns from 'node:dns';
import http from 'node:http';
import https from 'node:https';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** The part of `fetch` that is used. */
export type WebhookFetch = (
  url: string,
  request: { method: string; headers: Record<string, string>; body: string; signal: AbortSignal; redirect: 'manual' },
) => Promise<{
  readonly status: number;
  readonly headers?: object;
  readonly body?: { cancel(): Promise<void> } | null;
}>;

/** The ranges that IANA lists as not globally reachable, and multicast. */
const PRIVATE_IPV4 = [
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '224.0.0.0/3',
];
/** On a network without IPv4, this prefix is followed by the IPv4 address that a gateway connects to. */
const NAT64 = '64:ff9b::';

function blockListOf(ranges: readonly string[]): BlockList {
  const list = new BlockList();
  for (const [address, bits] of ranges.map((range) => range.split('/')))
    list.addSubnet(address!, Number(bits), isIP(address!) === 4 ? 'ipv4' : 'ipv6');
  return list;
}

const GLOBAL_IPV6 = blockListOf(['2000::/3', `${NAT64}/96`]);
const PRIVATE = blockListOf([
  ...PRIVATE_IPV4,
  ...PRIVATE_IPV4.map((range) => NAT64 + range.replace(/\d+$/, (bits) => String(96 + Number(bits)))),
  '2001:db8::/32',
  // Teredo and 6to4 are tunnels to IPv4 addresses.
  '2001::/23',
  '2002::/16',
]);

export function isPrivateAddress(address: string): boolean {
  if (isIP(address) === 4) return PRIVATE.check(address, 'ipv4');
  return !GLOBAL_IPV6.check(address, 'ipv6') || PRIVATE.check(address, 'ipv6');
}

/** It does not name the address, because the owner of the URL may be shown this error. */
export class PrivateAddressError extends EngineError {
  constructor(host: string) {
    super(
      'refused',
      `${host} is or resolves to a private address: to allow that, set allowPrivateAddresses on the receiver`,
    );
  }
}

const hostOf = (url: string): string => new URL(url).hostname.replace(/^\[|]$/g, '');

/** Shorter than the five seconds after which many servers close an idle connection. */
const IDLE_MS = 4000;

/**
 * Returns a `fetch` that never connects to a forbidden address. It checks the resolver's answer that the socket then
 * uses, so a name cannot change in between. It follows no redirect, and shares no connection with other code.
 */
export function guardedFetch(isForbidden: (address: string) => boolean): WebhookFetch {
  const lookup: LookupFunction = (host, options, done) =>
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      if (error) done(error, []);
      else if (found.some(({ address }) => isForbidden(address))) done(new PrivateAddressError(host), []);
      else if (options.all === true) done(null, found);
      else done(null, found[0]!.address, found[0]!.family);
    });
  const settings = { keepAlive: true, timeout: IDLE_MS, lookup };
  const agents = { plain: new http.Agent(settings), tls: new https.Agent(settings) };
  return (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      const host = hostOf(url);
      // A socket does not look up an address.
      if (isIP(host) !== 0 && isForbidden(host)) return reject(new PrivateAddressError(host));
      const isTls = /^https:/i.test(url);
      const options = { method, headers: { 'user-agent': 'node', ...headers }, signal };
      const request = (isTls ? https : http).request(url, { ...options, agent: isTls ? agents.tls : agents.plain });
      request.on('error', reject).end(body);
      request.on('response', (response) => {
        // Reading the body frees the connection for the next message. One that is still arriving may never end.
        response.on('error', () => {}).resume();
        setImmediate(() => response.complete || response.destroy());
        resolve({ status: response.statusCode!, headers: response.headers });
      });
    });
}

/**
 * The check for the application's own `fetch`, whose connections cannot be observed. A name that does not resolve is
 * left to that function, which may use a proxy.
 */
export async function refusePrivateHost(url: string): Promise<void> {
  const host = hostOf(url);
  const found = await new Promise<readonly { address: string }[]>((resolve) => {
    if (isIP(host) !== 0) resolve([{ address: host }]);
    else dns.lookup(host, { all: true }, (error, addresses) => resolve(error ? [] : addresses));
  });
  if (found.some(({ address }) => isPrivateAddress(address))) throw new PrivateAddressError(host);
}
