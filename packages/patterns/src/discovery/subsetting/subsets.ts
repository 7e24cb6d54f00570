/**
 * Subsetting connects each client to only a few backends, so that connections do not grow as clients · backends. All
 * clients must know the same backends, in any order. Pure; O(backends · log backends).
 */
import { hashKey, mix32 } from '../../partitioning/key-hash.ts';

/** A client's index among consecutively numbered clients. */
export interface ClientPosition {
  /** In [0, clients). */
  readonly client: number;
  readonly clients: number;
}

/**
 * Deterministic subsetting ("Site Reliability Engineering", 2016, chapter 20). Clients are grouped into rounds, and
 * each round divides all backends in its own order, so connection counts differ by at most one. Subsets have at least
 * `size` backends: leftovers are distributed as the book's text describes, although its code omits them.
 *
 * Backends are ordered by hash rather than shuffled, so adding or removing one shifts subset boundaries by one. Most
 * clients still move when the number of subsets, ⌊backends / size⌋, changes.
 *
 * The total number of clients is not needed. Throws `RangeError` if `client` is negative or fractional.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/services/src/balancer/instance-pool.ts.
 */
export function deterministicSubset(backends: readonly string[], client: number, size: number): string[] {
  checkSize(size);
  checkNumber(client, Number.POSITIVE_INFINITY);
  if (backends.length <= size) return [...backends].sort();
  const subsets = Math.floor(backends.length / size);
  const dealt = shuffled(backends, mix32(Math.floor(client / subsets) + 1));
  const nth = client % subsets;
  return dealt.slice(Math.floor((nth * dealt.length) / subsets), Math.floor(((nth + 1) * dealt.length) / subsets));
}

/**
 * Rendezvous subsetting (gRPC proposal A68, "random subsetting"): returns the `size` backends with the lowest hash for
 * this client. Clients need no index, and a backend change affects at most one connection per client. The balance is
 * only statistical.
 */
export function rendezvousSubset(backends: readonly string[], clientName: string, size: number): string[] {
  checkSize(size);
  return shuffled(backends, hashKey(clientName)).slice(0, size);
}

export interface ApertureEndpoint {
  readonly id: string;
  /** The fraction of this backend that lies within the aperture, in (0, 1]. */
  readonly weight: number;
}

/**
 * Deterministic aperture (Finagle, `DeterministicAperture.scala`, 2017). Clients and backends are spaced evenly on one
 * ring. A client takes the shortest whole multiple of its own arc that covers at least `size` backends. Partly covered
 * backends get a proportional weight, so every backend receives exactly the same total load. Adding a client shifts all
 * arcs slightly.
 *
 * Uses integer arithmetic on a ring of clients · backends units. Throws `RangeError` unless 0 ≤ client < clients.
 */
export function deterministicAperture(
  backends: readonly string[],
  { client, clients }: ClientPosition,
  size: number,
): ApertureEndpoint[] {
  checkSize(size);
  checkNumber(clients, Number.POSITIVE_INFINITY);
  checkNumber(client, clients);
  const count = backends.length;
  if (count === 0) return [];
  const ordered = shuffled(backends, 0);
  const parts = Math.min(clients, Math.ceil((Math.min(size, count) * clients) / count));
  if (parts === clients) return ordered.map((id) => ({ id, weight: 1 }));
  const from = client * count;
  const until = from + parts * count;
  const aperture: ApertureEndpoint[] = [];
  for (let at = Math.floor(from / clients); at * clients < until; at++) {
    const overlap = Math.min(until, (at + 1) * clients) - Math.max(from, at * clients);
    const id = ordered[at % count]!;
    // The arc can wrap around and end in the backend where it started.
    const first = aperture[0];
    if (first?.id === id && at > Math.floor(from / clients))
      aperture[0] = { id, weight: first.weight + overlap / clients };
    else aperture.push({ id, weight: overlap / clients });
  }
  return aperture;
}

/** Sorts by seeded hash, then by name. The seed is mixed in twice so that different seeds give independent orders. */
function shuffled(backends: readonly string[], seed: number): string[] {
  return backends
    .map((id) => ({ id, hash: mix32(Math.imul(mix32(hashKey(id) ^ seed), 0x9e3779b1) + seed) }))
    .sort((a, b) => a.hash - b.hash || (a.id < b.id ? -1 : 1))
    .map(({ id }) => id);
}

function checkSize(size: number): void {
  if (!(Number.isInteger(size) && size > 0))
    throw new RangeError(`the size of a subset must be an integer of at least 1, got ${size}`);
}

function checkNumber(client: number, below: number): void {
  if (!(Number.isInteger(client) && client >= 0 && client < below))
    throw new RangeError(`client must be an integer that is at least 0 and below ${below}, got ${client}`);
}
