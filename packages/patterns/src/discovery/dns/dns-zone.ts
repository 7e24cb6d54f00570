/** An authoritative name server of the zone. */
import { assert } from '../../base/index.ts';
import { PANIC_SHARE_DEFAULT } from '../health/panic-threshold.ts';
import { normalName } from './dns-name.ts';
import type { DnsRecord } from './dns-records.ts';

export interface NameServer {
  /** A single label, optionally followed by the zone. */
  readonly name: string;
  readonly addresses: readonly string[];
}

export interface DnsZoneOptions {
  /** Default `quorate`. */
  readonly zone?: string;
  /** TTL of answers. Default 0, so that clients do not cache the addresses of dead instances. */
  readonly ttlSeconds?: number;
  /** TTL of negative responses (RFC 2308). Default 5. */
  readonly negativeTtlSeconds?: number;
  /**
   * TTL of answers from a stale catalog. Must be positive, to limit query load during an outage. Default 30 (RFC 8767,
   * section 4).
   */
  readonly staleTtlSeconds?: number;
  /**
   * Queries fail with SERVFAIL once the catalog is older than this. Default one day (RFC 8767, section 5, suggests one
   * to three).
   */
  readonly staleMaxMs?: number;
  /** Maximum number of records in the answer section. Default 8. */
  readonly answersMax?: number;
  /** Excludes instances with status `warning`. Default false. */
  readonly onlyPassing?: boolean;
  /** If the healthy fraction falls below this, all instances are returned. 0 disables it. Default 0.5. */
  readonly panicShare?: number;
  /** The first is the SOA's primary name server. */
  readonly nameServers?: readonly NameServer[];
  /** The SOA's contact mailbox. Default `hostmaster.<zone>`. */
  readonly responsible?: string;
  /**
   * Selects Consul's naming, with this datacenter: an optional datacenter label, tags with dots, `<node>.node` and
   * `<hexadecimal IP>.addr` names, and a CNAME for instances that have a host name. Default: none.
   */
  readonly datacenter?: string;
}

export type DnsZone = Required<Omit<DnsZoneOptions, 'datacenter'>> & Pick<DnsZoneOptions, 'datacenter'>;

const REFRESH_SECONDS = 3600;
const RETRY_SECONDS = 600;
const EXPIRE_SECONDS = 86_400;
const DAY_MS = 86_400_000;
/** The largest valid TTL (RFC 2181, section 8). */
const TTL_SECONDS_MAX = 2 ** 31 - 1;

/** Returns `ns1` for `ns1`, `ns1.quorate` or `ns1.quorate.` */
function labelOf(name: string, zone: string): string {
  const plain = normalName(name);
  const label = plain.endsWith(`.${zone}`) ? plain.slice(0, -zone.length - 1) : plain;
  assert(
    /^[^.]{1,63}$/.test(label),
    `a name server's name must be one label below ${zone}, such as ns1, not "${name}"`,
  );
  return label;
}

/** Validates zone options and applies the defaults. */
export function dnsZone(options: DnsZoneOptions = {}): DnsZone {
  const zone = normalName(options.zone ?? 'quorate');
  const settings = {
    ttlSeconds: 0,
    negativeTtlSeconds: 5,
    staleTtlSeconds: 30,
    staleMaxMs: DAY_MS,
    answersMax: 8,
    onlyPassing: false,
    panicShare: PANIC_SHARE_DEFAULT,
    responsible: `hostmaster.${zone}`,
    ...options,
    nameServers: (options.nameServers ?? []).map((server) => ({ ...server, name: labelOf(server.name, zone) })),
    zone,
  };
  assert(zone.length > 0, 'a zone must have a name');
  assert(settings.answersMax >= 1, `answersMax must be >= 1, not ${settings.answersMax}`);
  assert(settings.staleTtlSeconds > 0, `staleTtlSeconds must be > 0, not ${settings.staleTtlSeconds}`);
  assert(settings.staleMaxMs >= 0, `staleMaxMs must be >= 0, not ${settings.staleMaxMs}`);
  for (const name of ['ttlSeconds', 'negativeTtlSeconds', 'staleTtlSeconds'] as const)
    assert(
      settings[name] >= 0 && settings[name] <= TTL_SECONDS_MAX,
      `${name} must be 0 to ${TTL_SECONDS_MAX}, not ${settings[name]}`,
    );
  return settings;
}

/**
 * Like {@link dnsZone}, with the defaults that Consul's clients expect: the zone `consul`, the datacenter `dc1`, no
 * caching, and all healthy instances in every answer. It never returns a critical instance, because a name such as
 * `primary.db.service.consul` must not lead to a demoted primary.
 */
export function consulDnsZone(options: DnsZoneOptions = {}): DnsZone {
  return dnsZone({
    zone: 'consul',
    negativeTtlSeconds: 0,
    staleTtlSeconds: 1,
    answersMax: Number.POSITIVE_INFINITY,
    panicShare: 0,
    ...options,
    datacenter: normalName(options.datacenter ?? 'dc1'),
  });
}

/**
 * Builds the SOA record. The serial is the revision modulo 2^32 (RFC 1982), and `minimum` is the negative TTL. In the
 * authority section, `ttl` must not exceed it (RFC 2308, sections 3 and 5).
 */
export function soaOf(zone: DnsZone, revision: number, ttl: number): DnsRecord {
  const data = {
    mname: `${zone.nameServers[0]?.name ?? 'ns'}.${zone.zone}`,
    rname: zone.responsible,
    serial: revision % 2 ** 32,
    refresh: REFRESH_SECONDS,
    retry: RETRY_SECONDS,
    expire: EXPIRE_SECONDS,
    minimum: zone.negativeTtlSeconds,
  };
  return { type: 'SOA', class: 'IN', name: zone.zone, ttl, data };
}
