import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { findAddress, isLoopback } from '@quorate/cluster/client';
import type { Env } from '@quorate/env';
import type { NodeSettings } from './node-settings.ts';

type HostSettings = Pick<NodeSettings, 'name' | 'host' | 'advertise' | 'initialCluster' | 'join'>;

/** Whether a host is the wildcard address in any spelling, such as `0.0.0.0`, `::` or `::0`. */
export const isWildcard = (host: string | undefined): boolean => /^[0.:]*$/.test(host ?? '');

/**
 * Returns the host that other processes should use to reach this node.
 *
 * The candidates are, in order: `advertise`, `host`, the node's entry in `initialCluster`, and this machine's network
 * addresses. Wildcard addresses are skipped.
 */
export function reachableHost(settings: HostSettings, addresses: () => readonly string[] = outerAddresses): string {
  const { name, host, advertise, initialCluster, join } = settings;
  const founder = join.length === 0 ? initialCluster[name] : undefined;
  const given = [findAddress(advertise ?? '')?.host, host, findAddress(founder ?? '')?.host];
  const isKnown = (one: string | undefined): one is string => !isWildcard(one);
  const isHeard = (one: string): boolean => host !== '0.0.0.0' || !one.includes(':');
  return given.find(isKnown) ?? addresses().filter(isHeard).find(isKnown) ?? '127.0.0.1';
}

/**
 * Warns if this process advertises a loopback address although it has remote peers. `found` is the result of
 * `reachableHost` at start-up, and `others` are the peers' addresses.
 */
export function warnOfNoAddress(
  log: Pick<Env['log'], 'warn'>,
  host: string,
  found: string,
  others: readonly string[],
): void {
  const far = others.find((other) => !isLoopback(findAddress(other)?.host ?? other));
  if (far === undefined || !isWildcard(host) || !isLoopback(found)) return;
  log.warn(
    `this machine has no network address for host ${host} yet, so it advertises ${found}, which ${far} cannot reach from another machine: start the process after the network is up, or set advertise`,
  );
}

/** Bridge interfaces of containers and virtual machines. Their addresses are usually the same on every machine. */
const BRIDGE = /^(docker|podman|virbr|lx[cd]br|cni)\d|^docker_gwbridge$|^br-[\da-f]{12}$/;

/**
 * Returns this machine's non-loopback addresses, most useful first: IPv4 before IPv6, and bridges and link-local
 * addresses after the others.
 */
export function outerAddresses(interfaces: NodeJS.Dict<NetworkInterfaceInfo[]> = networkInterfaces()): string[] {
  const all = Object.entries(interfaces)
    .sort(([a], [b]) => Number(BRIDGE.test(a)) - Number(BRIDGE.test(b)))
    .flatMap(([, some]) => some ?? []);
  const outer = all.filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
  const isRouted = ({ address }: NetworkInterfaceInfo): boolean => !address.startsWith('169.254.');
  const routed = outer.filter(isRouted);
  return [...routed.filter(({ family }) => family === 'IPv4'), ...routed, ...outer.filter((one) => !isRouted(one))].map(
    ({ address }) => address,
  );
}
