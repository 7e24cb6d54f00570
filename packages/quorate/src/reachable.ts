import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { findAddress } from '@quorate/cluster/client';
import type { NodeSettings } from './settings.ts';

type Place = Pick<NodeSettings, 'name' | 'host' | 'advertise' | 'initialCluster' | 'join'>;

const WILDCARDS: readonly (string | undefined)[] = [undefined, '', '0.0.0.0', '::'];

/**
 * The host by which others find this node: the advertised one, or else the one listened on, unless that stands for all addresses of this machine and
 * so leads nowhere from another one.
 */
export function reachableHost(place: Place, addresses: () => readonly string[] = outerAddresses): string {
  const { name, host, advertise, initialCluster, join } = place;
  const founder = join.length === 0 ? initialCluster[name] : undefined;
  const given = [findAddress(advertise ?? '')?.host, host, findAddress(founder ?? '')?.host];
  const isKnown = (one: string | undefined): one is string => !WILDCARDS.includes(one);
  return given.find(isKnown) ?? addresses().find(isKnown) ?? '127.0.0.1';
}

/** Networks within one machine, which has the same address there as every other. */
const BRIDGE = /^(docker|podman|virbr|lx[cd]br|cni)\d|^docker_gwbridge$|^br-[\da-f]{12}$/;

/** This machine's, as others see it; IPv4 first. */
export function outerAddresses(interfaces: NodeJS.Dict<NetworkInterfaceInfo[]> = networkInterfaces()): string[] {
  const all = Object.entries(interfaces)
    .sort(([a], [b]) => Number(BRIDGE.test(a)) - Number(BRIDGE.test(b)))
    .flatMap(([, some]) => some ?? []);
  const outer = all.filter(({ internal, address }) => !internal && !address.startsWith('fe80:'));
  return [...outer.filter(({ family }) => family === 'IPv4'), ...outer].map(({ address }) => address);
}
