/**
 * A parsed query name. The forms follow Consul and Kubernetes, shown here for the default zone `quorate`:
 *
 *     web.service.quorate              the instances of web
 *     blue.web.service.quorate         those with the tag blue
 *     _web._tcp.service.quorate        RFC 2782: instances of web with a TCP port; also _udp or _<tag>
 *     _http._tcp.web.service.quorate   the port named http of the instances of web
 *     w1.web.node.quorate              one instance, regardless of health
 *     4.3.2.1.in-addr.arpa             the instances at an address
 *
 * Names are case-insensitive (RFC 4343).
 */

export type NameAsked =
  /** A name outside our zone. */
  | { readonly kind: 'foreign' }
  | { readonly kind: 'apex' }
  /** An empty non-terminal: it has no records, but names below it may exist. */
  | { readonly kind: 'branch'; readonly service?: string; readonly protocol?: string }
  | { readonly kind: 'service'; readonly service: string; readonly tag?: string }
  /** The second label sets either `tag` or `protocol`. */
  | { readonly kind: 'srv'; readonly service: string; readonly tag?: string; readonly protocol?: string }
  | { readonly kind: 'port'; readonly service: string; readonly port: string; readonly protocol: string }
  | { readonly kind: 'node'; readonly service: string; readonly id: string }
  | { readonly kind: 'reverse'; readonly name: string }
  /** Any other name in the zone, such as that of a name server. */
  | { readonly kind: 'other'; readonly labels: readonly string[] };

const PROTOCOLS = ['tcp', 'udp'];

/**
 * Parses a query name. `zone` must be in lower case, without a trailing dot. A `datacenter`, also in lower case,
 * selects Consul's naming.
 */
export function nameAsked(name: string, zone: string, datacenter?: string): NameAsked {
  const plain = normalName(name);
  if (plain.endsWith('.in-addr.arpa') || plain.endsWith('.ip6.arpa')) return { kind: 'reverse', name: plain };
  if (plain === zone) return { kind: 'apex' };
  if (!plain.endsWith(`.${zone}`)) return { kind: 'foreign' };
  const labels = plain.slice(0, -zone.length - 1).split('.');
  if (datacenter !== undefined) return consulName(labels.at(-1) === datacenter ? labels.slice(0, -1) : labels);
  const rest = labels.slice(0, -1);
  if (labels.at(-1) === 'service') return belowService(rest, labels);
  if (labels.at(-1) === 'node') return belowNode(rest, labels);
  return { kind: 'other', labels };
}

/** Converts to lower case and removes the trailing dot. */
export function normalName(name: string): string {
  return (name.endsWith('.') ? name.slice(0, -1) : name).toLowerCase();
}

/** Names below `node` and `addr` are returned as `other`, because they do not refer to a service. */
function consulName(labels: readonly string[]): NameAsked {
  const isService = labels.at(-1) === 'service';
  const own = isService ? labels.slice(0, -1) : labels;
  const [first = '', second = ''] = own;
  if (own.length === 0 || (own.length === 1 && first.startsWith('_'))) return { kind: 'branch' };
  // The label `service` is optional in RFC 2782 names.
  if (own.length === 2 && first.startsWith('_') && second.startsWith('_')) return srv(first.slice(1), second.slice(1));
  if (!isService)
    return own.length === 1 && ['node', 'addr'].includes(first) ? { kind: 'branch' } : { kind: 'other', labels };
  const service = own.at(-1)!;
  return own.length === 1
    ? { kind: 'service', service }
    : { kind: 'service', service, tag: own.slice(0, -1).join('.') };
}

function belowService(rest: readonly string[], labels: readonly string[]): NameAsked {
  const [first = '', second = '', third = ''] = rest;
  switch (rest.length) {
    case 0:
      return { kind: 'branch' };
    case 1:
      // `_tcp.service` is the parent of RFC 2782 names such as `_web._tcp.service`.
      return first.startsWith('_') ? { kind: 'branch' } : { kind: 'service', service: first };
    case 2:
      if (first.startsWith('_') && second.startsWith('_')) return srv(first.slice(1), second.slice(1));
      if (first.startsWith('_')) return { kind: 'branch', service: second, protocol: first.slice(1) };
      return { kind: 'service', service: second, tag: first };
    case 3:
      if (first.startsWith('_') && second.startsWith('_'))
        return { kind: 'port', service: third, port: first.slice(1), protocol: second.slice(1) };
      return { kind: 'other', labels };
    default:
      return { kind: 'other', labels };
  }
}

function belowNode(rest: readonly string[], labels: readonly string[]): NameAsked {
  const [first = '', second = ''] = rest;
  if (rest.length === 0) return { kind: 'branch' };
  if (rest.length === 1) return { kind: 'branch', service: first };
  return rest.length === 2 ? { kind: 'node', id: first, service: second } : { kind: 'other', labels };
}

function srv(service: string, second: string): NameAsked {
  return PROTOCOLS.includes(second)
    ? { kind: 'srv', service, protocol: second }
    : { kind: 'srv', service, tag: second };
}
