/**
 * The number of replicas that each node should hold: its weighted share, limited to one replica per partition and by
 * the zone limit. Any excess is redistributed to the other nodes by weight (water filling).
 */
import { type PlacementNode, weightOf } from './nodes.ts';

export interface Quotas {
  /** The zone index of each node. */
  readonly zoneOf: Int32Array;
  /** How many replicas of one partition each zone may hold. */
  readonly zoneMax: Int32Array;
  /** Each node's minimum and maximum number of replicas: its share rounded down and up. */
  readonly least: Int32Array;
  readonly most: Int32Array;
  /** The unrounded shares. */
  readonly shares: Float64Array;
}

/** A tolerance well above floating-point error and well below any meaningful difference between shares. */
const EPSILON = 1e-6;

/** Computes the quotas. Requires at least `replicas` nodes. O(nodes²) at worst. */
export function quotasOf(nodes: readonly PlacementNode[], partitions: number, replicas: number): Quotas {
  const zones = [...new Set(nodes.map(({ zone }) => zone))];
  const zoneOf = Int32Array.from(nodes, ({ zone }) => zones.indexOf(zone));
  const zoneMax = zoneLimits(zoneOf, zones.length, replicas);
  const shares = fill(nodes.map(weightOf), zoneOf, zoneMax, partitions, replicas);
  return {
    zoneOf,
    zoneMax,
    least: Int32Array.from(shares, (share) => Math.floor(share + EPSILON)),
    most: Int32Array.from(shares, (share) => Math.ceil(share - EPSILON)),
    shares,
  };
}

/** Returns the lowest feasible limit on one partition's replicas per zone, capped by each zone's node count. */
function zoneLimits(zoneOf: Int32Array, zones: number, replicas: number): Int32Array {
  const sizes = new Int32Array(zones);
  for (const zone of zoneOf) sizes[zone]! += 1;
  for (let limit = Math.ceil(replicas / zones); ; limit++) {
    const limits = sizes.map((size) => Math.min(size, limit));
    if (limits.reduce((sum, of) => sum + of, 0) >= replicas) return limits;
  }
}

/** Computes each node's share by water filling. */
function fill(
  weights: readonly number[],
  zoneOf: Int32Array,
  zoneMax: Int32Array,
  partitions: number,
  replicas: number,
): Float64Array {
  const shares = new Float64Array(weights.length);
  const nodesOf = Array.from(zoneMax, (_, zone) => weights.flatMap((_weight, i) => (zoneOf[i] === zone ? [i] : [])));
  const zoneWeights = nodesOf.map((members) => members.reduce((sum, i) => sum + weights[i]!, 0));
  // Distribute the replicas among zones, then among each zone's nodes. A zone gets no more than its nodes can hold.
  const zoneShares = waterFill(
    zoneWeights,
    Array.from(zoneMax, (limit) => limit * partitions),
    partitions * replicas,
  );
  nodesOf.forEach((members, zone) => {
    const within = waterFill(
      members.map((i) => weights[i]!),
      members.map(() => partitions),
      zoneShares[zone]!,
    );
    members.forEach((i, at) => {
      shares[i] = within[at]!;
    });
  });
  return shares;
}

/**
 * Distributes `amount` by weight. Shares above their limit are capped, and the rest is redistributed. The limits must
 * sum to at least `amount`.
 */
function waterFill(weights: readonly number[], limits: readonly number[], amount: number): number[] {
  const shares: number[] = weights.map(() => 0);
  let open = weights.map((_, i) => i);
  let left = amount;
  for (;;) {
    const total = open.reduce((sum, i) => sum + weights[i]!, 0);
    const over = open.filter((i) => (left * weights[i]!) / total > limits[i]! + EPSILON);
    if (over.length === 0) {
      for (const i of open) shares[i] = (left * weights[i]!) / total;
      return shares;
    }
    for (const i of over) {
      shares[i] = limits[i]!;
      left -= limits[i]!;
    }
    open = open.filter((i) => !over.includes(i));
  }
}
