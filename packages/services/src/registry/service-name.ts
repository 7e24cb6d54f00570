import { checkName, invalid, shown } from '@quorate/engines/internal';
import { INSTANCE_LIMITS } from '@quorate/patterns/discovery';

const CONSUL_SUFFIX = '.service.consul';

/** Validates the name of a service, and returns it in the lower case that the registry's keys have. */
export function serviceKey(service: string): string {
  checkName(service, 'service');
  if (service === '' || service.length > INSTANCE_LIMITS.name || service.includes('/'))
    throw invalid(`service must have 1 to ${INSTANCE_LIMITS.name} characters and no "/", not ${shown(service)}`);
  return service.toLowerCase();
}

/** Returns the service that a host names: `orders`, `orders:80` or `orders.service.consul`. */
export function serviceOfHost(host: string): string {
  const colon = host.indexOf(':');
  const name = (colon === -1 ? host : host.slice(0, colon)).toLowerCase();
  return name.endsWith(CONSUL_SUFFIX) ? name.slice(0, -CONSUL_SUFFIX.length) : name;
}

/** Formats an address as it appears in a URL. */
export function authorityOf({ address, port }: { readonly address: string; readonly port: number }): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

/** Splits `host:port` or `[IPv6]:port`. `what` names the value in the error. */
export function parseAuthority(what: string, text: string): { readonly address: string; readonly port: number } {
  const [, name, ipv6, digits] = /^(?:([\w.-]{1,253})|\[([\da-f:.]{2,45})\]):(\d{1,5})$/i.exec(text) ?? [];
  const port = Number(digits);
  if (!(port >= 1 && port <= 65_535)) throw invalid(`${what} must be host:port, not ${shown(text)}`);
  return { address: (name ?? ipv6)!, port };
}
