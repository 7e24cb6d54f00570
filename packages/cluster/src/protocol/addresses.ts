import type { Address } from '@quorate/env';
import { withoutPasswords } from '@quorate/patterns/base';
import { CoreError } from './errors.ts';

const PORT_MAX = 65_535;

/** Parses `host:port` or `[ipv6]:port`. Throws `invalid-request` for anything else. */
export function parseAddress(text: string): Address {
  const address = findAddress(text);
  if (address !== undefined) return address;
  throw new CoreError(
    'invalid-request',
    `"${withoutPasswords(text)}" is not an address: host:port expected, like 127.0.0.1:7410`,
  );
}

/** Like {@link parseAddress}, but returns `undefined` for an invalid address. */
export function findAddress(text: string): Address | undefined {
  const match = /^(?:\[([\da-fA-F:.]+(?:%[^\]\s]+)?)\]|([^:[\]\s/]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host !== undefined && port <= PORT_MAX ? { host, port } : undefined;
}

/** Formats an address as `host:port`, with brackets around an IPv6 host. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Whether the host is `localhost`, `::1` or in 127.0.0.0/8. */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || /^127\.\d+\.\d+\.\d+$/.test(host);
