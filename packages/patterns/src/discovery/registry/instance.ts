/** A service instance: its registration, and the state that the registry keeps for it. */
import { parseIpAddress } from '../dns/ip-address.ts';

/** Ordered from best to worst. A `draining` instance is healthy but accepts no new requests. */
export type InstanceStatus = 'passing' | 'warning' | 'draining' | 'critical';

export type CheckStatus = 'passing' | 'warning' | 'critical';

export interface ServicePort {
  readonly name?: string;
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
}

export interface CheckState {
  readonly name: string;
  readonly status: CheckStatus;
  /** The check's human-readable output, truncated to 512 characters. */
  readonly output: string;
}

export interface Registration {
  /** A DNS label in lower case. */
  readonly service: string;
  /** A DNS label in lower case, unique in the service. */
  readonly id: string;
  /** 1 to 8 IPv4 or IPv6 addresses. */
  readonly addresses: readonly string[];
  /** At most 16 ports. The first is the service's default port. */
  readonly ports: readonly ServicePort[];
  /** At most 32 tags of at most 63 characters each. */
  readonly tags?: readonly string[];
  /** Relative capacity, 1 to 65,535. Default 1. */
  readonly weight?: number;
  /** Lower values are preferred, as in SRV records. 0 to 65,535; default 0. */
  readonly priority?: number;
  readonly zone?: string;
  /** At most 64 entries, with keys of at most 128 characters and values of at most 512. */
  readonly meta?: Readonly<Record<string, string>>;
  /** The instance is marked as lost if it is not renewed within this time. */
  readonly ttlMs: number;
  /** Names of the instance's health checks, at most 16. Each is critical until first reported. */
  readonly checks?: readonly string[];
}

export interface Instance extends Omit<Required<Registration>, 'checks'> {
  readonly checks: readonly CheckState[];
  readonly status: InstanceStatus;
  /** Its lease has expired. It is retained for a while, because the fault may be in the registry's network. */
  readonly isLost: boolean;
  readonly isDraining: boolean;
  /** The revision of its first registration. */
  readonly createdRevision: number;
  /** The revision of its latest change. */
  readonly revision: number;
}

const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const ADDRESSES_MAX = 8;
const PORTS_MAX = 16;
const TAGS_MAX = 32;
const TAG_LENGTH_MAX = 63;
const META_MAX = 64;
const META_KEY_LENGTH_MAX = 128;
const META_VALUE_LENGTH_MAX = 512;
const CHECKS_MAX = 16;
const NUMBER_MAX = 65_535;
export const OUTPUT_LENGTH_MAX = 512;

/** Validates a registration. Returns an error message, or undefined if it is valid. */
export function registrationFault(registration: Registration): string | undefined {
  const { service, id, addresses, ports, tags = [], meta = {}, checks = [], weight = 1, priority = 0 } = registration;
  if (!LABEL.test(service)) return `service must be a DNS label in lower case, not ${JSON.stringify(service)}`;
  if (!LABEL.test(id)) return `id must be a DNS label in lower case, not ${JSON.stringify(id)}`;
  if (addresses.length === 0 || addresses.length > ADDRESSES_MAX)
    return `addresses must have 1 to ${ADDRESSES_MAX} entries, not ${addresses.length}`;
  const wrong = addresses.find((address) => parseIpAddress(address) === undefined);
  if (wrong !== undefined) return `addresses must be IP addresses, not ${JSON.stringify(wrong)}`;
  if (ports.length > PORTS_MAX) return `ports must have at most ${PORTS_MAX} entries, not ${ports.length}`;
  if (!ports.every(({ port }) => isWithin(port, 1))) return `a port must be 1 to ${NUMBER_MAX}`;
  if (!isWithin(weight, 1)) return `weight must be 1 to ${NUMBER_MAX}, not ${weight}`;
  if (!isWithin(priority, 0)) return `priority must be 0 to ${NUMBER_MAX}, not ${priority}`;
  if (!(registration.ttlMs > 0)) return `ttlMs must be > 0, not ${registration.ttlMs}`;
  if (tags.length > TAGS_MAX || tags.some((tag) => tag.length === 0 || tag.length > TAG_LENGTH_MAX))
    return `tags must have at most ${TAGS_MAX} entries, each of 1 to ${TAG_LENGTH_MAX} characters`;
  if (checks.length > CHECKS_MAX || new Set(checks).size < checks.length)
    return `checks must have at most ${CHECKS_MAX} names, without duplicates`;
  return metaFault(meta);
}

function metaFault(meta: Readonly<Record<string, string>>): string | undefined {
  const entries = Object.entries(meta);
  if (entries.length > META_MAX) return `meta must have at most ${META_MAX} keys`;
  const fits = entries.every(
    ([key, value]) => key.length > 0 && key.length <= META_KEY_LENGTH_MAX && value.length <= META_VALUE_LENGTH_MAX,
  );
  if (!fits)
    return `each key of meta must have 1 to ${META_KEY_LENGTH_MAX} characters, and each value at most ${META_VALUE_LENGTH_MAX}`;
  return undefined;
}

function isWithin(value: number, min: number): boolean {
  return Number.isInteger(value) && value >= min && value <= NUMBER_MAX;
}

/** Returns the worst status implied by the checks, the lease and draining. */
export function statusOf({
  checks,
  isLost,
  isDraining,
}: Pick<Instance, 'checks' | 'isLost' | 'isDraining'>): InstanceStatus {
  if (isLost || checks.some(({ status }) => status === 'critical')) return 'critical';
  if (isDraining) return 'draining';
  return checks.some(({ status }) => status === 'warning') ? 'warning' : 'passing';
}
