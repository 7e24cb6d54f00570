import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { findAddress, isLoopback } from '@quorate/cluster/client';
import type { Env } from '@quorate/env';
import type { NodeSettings } from './settings.ts';

type Place = Pick<NodeSettings, 'name' | 'host' | 'advertise' | 'initialCluster' | 'join'>;

/** However it is spelled: `0.0.0.0`, `::`, `::0`. */
export const isWildcard = (host: string | undefined): boolean => /^[0.:]*$/.test(host ?? '');

/**
 * The host by which others find this node: the advertised one, or else the one listened on, unless that stands for all addresses of this machine and
 * so leads nowhere from another one.
 */
export function reachableHost(place: Place, addresses: () => readonly string[] = outerAddresses): string {
  const { name, host, advertise, initialCluster, join } = place;
  const founder = join.length === 0 ? initialCluster[name] : undefined;
  const given = [findAddress(advertise ?? '')?.host, host, findAddress(founder ?? '')?.host];
  const isKnown = (one: string | undefined): one is string => !isWildcard(one);
  const isHeard = (one: string): boolean => host !== '0.0.0.0' || !one.includes(':');
  return given.find(isKnown) ?? addresses().filter(isHeard).find(isKnown) ?? '127.0.0.1';
}

/** `found`: what `reachableHost` has given, once and for all. `others`: whom this process is to call. */
export function warnOfNoAddress(
  log: Pick<Env['log'], 'warn'>,
  host: string,
  found: string,
  others: readonly string[],
): void {
  const far = others.find((other) => !isLoopback(findAddress(other)?.host ?? other));
  if (far === undefined || !isWildcard(host) || !isLoopback(found)) return;
  log.warn(
    `this machine has no address for host ${host} yet, so others are told ${found}, where ${far} cannot reach this process from another machine: start it when the network is up, or say advertise`,
  );
}

/** Networks within one machine, which has the same address there as every other. */
const BRIDGE = /^(docker|podman|virbr|lx[cd]br|cni)\d|^docker_gwbridge$|^br-[\da-f]{12}$/;

/** This machine's, as others see it; IPv4 first. */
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
