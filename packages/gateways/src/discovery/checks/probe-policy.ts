/**
 * Decides where a health check may connect. A check makes the server call an address that a client chose, so the
 * policy is applied before every probe, to the resolved IP address that the probe then uses.
 */
import { findAddress, isLoopback } from '@quorate/cluster/client';
import type { MemberRecord } from '@quorate/cluster/core';
import { parseIpAddress } from '@quorate/patterns/discovery';

/** Options of {@link ProbePolicy}. */
export interface ProbePolicyOptions {
  /** The address that this node listens on. Loopback addresses can be probed only if this is one. */
  readonly host: string;
  /** The networks that may be probed, such as `10.0.0.0/8`. Default: loopback if `host` is, and otherwise none. */
  readonly networks?: readonly string[] | undefined;
  /** All ports that this node listens on. The first must be the native port. */
  readonly ownPorts: readonly number[];
  /** The IP addresses of this machine. */
  readonly ownAddresses: readonly string[];
  /** Returns the members of the cluster. */
  readonly members: () => readonly MemberRecord[];
  /** Resolves a host name to its IP addresses. Resolves with none if the name is unknown. */
  readonly resolve: (host: string) => Promise<readonly string[]>;
}

/** The IP address to connect to, or the reason not to connect. */
export type ProbeTarget =
  | { readonly kind: 'allowed'; readonly ip: string }
  | { readonly kind: 'refused' | 'unresolved'; readonly reason: string };

interface Network {
  readonly first: bigint;
  readonly hostBits: bigint;
}

const IPV4_MAPPED = 0xffff_0000_0000n;

/** Returns an address as a 128-bit number. An IPv4 address equals its IPv4-mapped form, which reaches the same host. */
function numberOf(text: string): bigint | undefined {
  const address = parseIpAddress(text);
  const value = address?.bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  return address?.family === 4 ? IPV4_MAPPED | value! : value;
}

function networkOf(text: string): Network | undefined {
  const [, address = '', length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const [first, bits] = [numberOf(address), address.includes(':') ? 128 : 32];
  const hostBits = bits - Number(length ?? bits);
  return first === undefined || hostBits < 0 ? undefined : { first, hostBits: BigInt(hostBits) };
}

/** Whether the text is an IP address, with or without a prefix length, such as `10.0.0.0/8`. */
export const isNetwork = (text: string): boolean => networkOf(text) !== undefined;

function networksOf(texts: readonly string[]): Network[] {
  return texts.map((text) => {
    const network = networkOf(text);
    if (network === undefined) throw new TypeError(`networks: expected a network such as 10.0.0.0/8, got "${text}"`);
    return network;
  });
}

const isIn = (networks: readonly Network[], ip: bigint): boolean =>
  networks.some(({ first, hostBits }) => first >> hostBits === ip >> hostBits);

const LOOPBACK = ['127.0.0.0/8', '::1'];
const LOOPBACK_NETWORKS = /* @__PURE__ */ networksOf(LOOPBACK);
const FORBIDDEN_NETWORKS = /* @__PURE__ */ networksOf([
  // Link-local, also through NAT64.
  ...['169.254.0.0/16', 'fe80::/10', '64:ff9b::169.254.0.0/112'],
  // Cloud metadata services outside the link-local range.
  ...['fd00:ec2::254', 'fd20:ce::254', '100.100.100.200', '168.63.129.16'],
  // Unspecified addresses, which reach this machine, and multicast and broadcast.
  ...['0.0.0.0/8', '::', '224.0.0.0/3', 'ff00::/8'],
]);

/** The rules for the targets of health checks. */
export class ProbePolicy {
  readonly #options: ProbePolicyOptions;
  readonly #networks: readonly Network[];

  /** @throws TypeError if a network is invalid. */
  constructor(options: ProbePolicyOptions) {
    const { host, networks = [] } = options;
    this.#options = options;
    this.#networks = networksOf(networks.length === 0 && isLoopback(host) ? LOOPBACK : networks);
  }

  /** Resolves `host` once, and returns the first of its addresses that may be probed on `port`. */
  async targetOf(host: string, port: number): Promise<ProbeTarget> {
    let reason: string | undefined;
    for (const ip of await this.#addressesOf(host)) {
      const objection = await this.#objectionTo(ip, port);
      if (objection === undefined) return { kind: 'allowed', ip };
      reason ??= objection;
    }
    return reason === undefined
      ? { kind: 'unresolved', reason: `cannot resolve ${host}` }
      : { kind: 'refused', reason };
  }

  async #addressesOf(host: string): Promise<readonly string[]> {
    return parseIpAddress(host) === undefined ? this.#options.resolve(host) : [host];
  }

  async #objectionTo(text: string, port: number): Promise<string | undefined> {
    const ip = numberOf(text);
    if (ip === undefined || isIn(FORBIDDEN_NETWORKS, ip))
      return `${text} is a link-local, metadata, multicast or unspecified address, which is never probed`;
    // A node that is reachable from other machines cannot tell whose loopback address was meant.
    if (isIn(LOOPBACK_NETWORKS, ip) && !isLoopback(this.#options.host))
      return `${text} is a loopback address: register an address that the cluster's nodes can reach`;
    if (!isIn(this.#networks, ip)) return `${text} is outside the networks that may be probed: see healthCheckNetworks`;
    return (await this.#isClusterPort(ip, port)) ? `port ${port} of ${text} belongs to this cluster` : undefined;
  }

  /**
   * Members publish only their native and etcd ports. Their other ports are assumed to equal this node's, or to lie at
   * the same distance from the native port.
   */
  async #isClusterPort(ip: bigint, port: number): Promise<boolean> {
    const { ownPorts, ownAddresses, members } = this.#options;
    const isAmong = (addresses: readonly string[]): boolean =>
      addresses.some((each) => numberOf(each) === ip || (isLoopback(each) && isIn(LOOPBACK_NETWORKS, ip)));
    if (ownPorts.includes(port) && isAmong(['127.0.0.1', ...ownAddresses])) return true;
    for (const { peerAddress, clientUrls } of members()) {
      const peer = findAddress(peerAddress);
      if (peer === undefined) continue;
      const shifted = ownPorts.map((own) => own - ownPorts[0]! + peer.port);
      const published = clientUrls.map((url) => Number(/:(\d+)\/?$/.exec(url)?.[1]));
      if (![...ownPorts, ...shifted, ...published].includes(port)) continue;
      if (isAmong(await this.#addressesOf(peer.host))) return true;
    }
    return false;
  }
}
