/**
 * Answers DNS queries from a service catalog.
 *
 * There are two negative responses (RFC 2308, sections 2.1 and 2.2). NXDOMAIN means that neither the name nor any name
 * below it exists (RFC 8020). NODATA means that the name exists but has no matching records. A service with no healthy
 * instances returns NODATA, so that resolvers keep the names below it. Both include an SOA record with the negative
 * TTL.
 *
 * Responses from a stale catalog are marked and get a short, non-zero TTL (RFC 8767). Pure except for `random`. O(n log
 * n) in the service's instances.
 */
import type { RandomNumber } from '../../base/index.ts';
import type { Freshness } from '../registry/catalog-copy.ts';
import type { ServiceCatalog } from '../registry/service-catalog.ts';
import { type Found, lookUp } from './dns-lookup.ts';
import { nameAsked } from './dns-name.ts';
import type { DnsQuestion, DnsReply, ExtendedDnsError } from './dns-records.ts';
import { type DnsTransport, fitReply } from './dns-size.ts';
import { type DnsZone, soaOf } from './dns-zone.ts';

/** A catalog and its freshness. */
export interface DnsView {
  readonly catalog: ServiceCatalog;
  readonly freshness: Freshness;
  /** Returns the address of a node, given its name in lower case. Only Consul's naming has nodes. */
  readonly addressOfNode?: (name: string) => string | undefined;
}

const STALE_ANSWER: ExtendedDnsError = { code: 3, text: 'stale answer' };
const STALE_NXDOMAIN: ExtendedDnsError = { code: 19, text: 'stale NXDOMAIN answer' };
const NO_AUTHORITY: ExtendedDnsError = { code: 22, text: 'no reachable authority' };

/**
 * Returns the response to a query, truncated to fit one message.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/gateways/src/dns/responder.ts.
 */
export function answerDns(
  question: DnsQuestion,
  view: DnsView,
  zone: DnsZone,
  random: RandomNumber,
  transport: DnsTransport,
): DnsReply {
  return fitReply(fullDnsReply(question, view, zone, random), question, transport);
}

/**
 * Returns the response to a query regardless of its size, for a server that compresses and truncates messages itself.
 */
export function fullDnsReply(question: DnsQuestion, view: DnsView, zone: DnsZone, random: RandomNumber): DnsReply {
  const asked = nameAsked(question.name, zone.zone, zone.datacenter);
  const { ageMs, isStale } = view.freshness;
  const type = question.type.toUpperCase();
  if (asked.kind === 'foreign' || (question.class ?? 'IN') !== 'IN')
    return replyOf(view, { rcode: 'REFUSED', isAuthoritative: false });
  if (isStale && ageMs > zone.staleMaxMs)
    return replyOf(view, { rcode: 'SERVFAIL', isAuthoritative: false, extendedErrors: [NO_AUTHORITY] });
  const name = question.name.endsWith('.') ? question.name.slice(0, -1) : question.name;
  const ttl = isStale ? zone.staleTtlSeconds : zone.ttlSeconds;
  const found = lookUp(asked, { ...view, zone, random, name, type, ttl });
  // We are authoritative only for our instances' addresses. Refuse others so that the resolver can try another server.
  if (asked.kind === 'reverse' && (found === undefined || found.records.length === 0))
    return replyOf(view, { rcode: 'REFUSED', isAuthoritative: false });
  if (found === undefined) return negative('NXDOMAIN', view, zone);
  if (type === 'SOA' && asked.kind === 'apex')
    return replyOf(view, { answers: [{ ...soaOf(zone, view.catalog.revision, ttl), name }] });
  // RFC 8482: respond to ANY with a single synthesised HINFO record.
  if (type === 'ANY')
    return replyOf(view, { answers: [{ type: 'HINFO', class: 'IN', name, ttl, data: { cpu: 'RFC8482', os: '' } }] });
  return found.records.length === 0 ? negative('NOERROR', view, zone, found) : positive(view, found);
}

function positive(view: DnsView, { records, additionals, isPartial, isPanic }: Found): DnsReply {
  return replyOf(view, { answers: records, additionals, isPartial, isPanic });
}

function negative(rcode: 'NOERROR' | 'NXDOMAIN', view: DnsView, zone: DnsZone, found?: Found): DnsReply {
  const ttl = view.freshness.isStale
    ? Math.min(zone.staleTtlSeconds, zone.negativeTtlSeconds)
    : zone.negativeTtlSeconds;
  return replyOf(view, {
    rcode,
    isPanic: found?.isPanic ?? false,
    authorities: [soaOf(zone, view.catalog.revision, ttl)],
  });
}

function replyOf({ freshness }: DnsView, parts: Partial<DnsReply>): DnsReply {
  const { ageMs, isStale } = freshness;
  const stale = parts.rcode === 'NXDOMAIN' ? STALE_NXDOMAIN : STALE_ANSWER;
  return {
    rcode: 'NOERROR',
    isAuthoritative: true,
    isTruncated: false,
    answers: [],
    authorities: [],
    additionals: [],
    isPartial: false,
    isPanic: false,
    isStale,
    ageMs,
    extendedErrors: isStale && parts.rcode !== 'REFUSED' ? [stale] : [],
    ...parts,
  };
}
