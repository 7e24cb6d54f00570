import type { Server } from 'node:net';
import { networkInterfaces } from 'node:os';

type Interfaces = Record<string, readonly { address: string; family: string; internal: boolean }[] | undefined>;

/** Returns the address and port that a server listens on. The address is undefined if it listens on all. */
export function boundAddress(server: Server | undefined): { address?: string; port?: number } {
  const bound = server?.address();
  if (typeof bound !== 'object' || bound === null) return {};
  const { address, port } = bound;
  return address === '::' || address === '0.0.0.0' ? { port } : { address, port };
}

/** Returns the first IPv4 address that other machines can reach, or else such an IPv6 address, or else loopback. */
export function localAddress(interfaces: Interfaces = networkInterfaces()): string {
  const routable = Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ address, internal }) => !internal && !/^(169\.254\.|fe80:)/i.test(address));
  return (routable.find(({ family }) => family === 'IPv4') ?? routable[0])?.address ?? '127.0.0.1';
}
