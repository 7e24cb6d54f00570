/**
 * Consistent hashing with virtual nodes. Each node has many points on a ring of 32-bit integers, and a key belongs to
 * the first point at or after its hash. Adding or removing a node moves only that node's share of the keys, evenly from
 * or to the others.
 *
 * Karger et al., "Consistent Hashing and Random Trees", STOC 1997. Virtual nodes: Stoica et al., "Chord", SIGCOMM 2001,
 * section 6.1, and Dynamo, SOSP 2007, section 4.2.
 *
 * With v points per node, loads deviate by about 1/√v of the mean, or ±6% for v = 256. Immutable.
 */
import { hashKey, mix32 } from './key-hash.ts';
import { nodesWithout, type Placement, type PlacementNode, sortedNodes, weightOf } from './nodes.ts';
import { type CandidateWalk, pickInWalkOrder, ZoneSpread } from './preference-list.ts';

export interface HashRingOptions {
  /** Virtual nodes per unit of weight. Every node gets at least one. Default 256. */
  readonly pointsPerWeight?: number;
}

export const RING_POINTS_MAX = 0x100_0000;

export class HashRing implements Placement {
  /** Sorted by id. */
  readonly nodes: readonly PlacementNode[];
  readonly pointsPerWeight: number;
  /** The points in ascending order, and the owner of each as an index into `nodes`. */
  readonly #points: Uint32Array;
  readonly #owners: Uint16Array;
  /**
   * The first point in each of 2^k equal arcs. A lookup starts there, which makes it O(1) rather than O(log points).
   */
  readonly #firstOfArc: Uint32Array;
  readonly #arcShift: number;
  readonly #spread: ZoneSpread;

  private constructor(nodes: readonly PlacementNode[], pointsPerWeight: number) {
    this.nodes = nodes;
    this.pointsPerWeight = pointsPerWeight;
    [this.#points, this.#owners] = pointsOf(nodes, pointsPerWeight);
    const bits = Math.min(24, Math.max(1, Math.ceil(Math.log2(this.#points.length)) + 1));
    this.#arcShift = 32 - bits;
    this.#firstOfArc = arcsOf(this.#points, bits);
    this.#spread = new ZoneSpread(nodes.map(({ zone }) => zone));
  }

  /**
   * Builds a ring in O(points · log points). Throws `RangeError` for invalid nodes (see `sortedNodes`), an invalid
   * `pointsPerWeight`, or more than 2^24 points.
   */
  static of(nodes: readonly PlacementNode[], options: HashRingOptions = {}): HashRing {
    const { pointsPerWeight = 256 } = options;
    if (!Number.isInteger(pointsPerWeight) || pointsPerWeight < 1)
      throw new RangeError(`pointsPerWeight must be a positive integer, got ${pointsPerWeight}`);
    return new HashRing(sortedNodes(nodes), pointsPerWeight);
  }

  /** Returns a ring with the node added, or with its weight and zone updated. */
  with(node: PlacementNode): HashRing {
    return HashRing.of([...nodesWithout(this.nodes, node.id), node], this);
  }

  /** Returns a ring without the node, or this ring if it is absent. Throws `RangeError` if it is the last node. */
  without(id: string): HashRing {
    const rest = nodesWithout(this.nodes, id);
    return rest.length === this.nodes.length ? this : HashRing.of(rest, this);
  }

  get pointCount(): number {
    return this.#points.length;
  }

  ownerOf(key: string): string {
    return this.ownerOfHash(hashKey(key));
  }

  /** Expected O(1); allocates nothing. */
  ownerOfHash(hash: number): string {
    return this.nodes[this.#owners[this.#pointAt(hash)]!]!.id;
  }

  /**
   * Returns up to `count` distinct nodes for a key's replicas, owner first and spread over zones (see `ZoneSpread`).
   * Removing a node does not reorder the others.
   */
  preferenceList(key: string, count: number): string[] {
    const walk = new RingWalk(this.#owners, this.#pointAt(hashKey(key)), this.nodes.length);
    return pickInWalkOrder(this.#spread, walk, count).map((place) => this.nodes[place]!.id);
  }

  /** Yields each node once, in ring order starting at `hash`. */
  *walk(hash: number): Generator<string, void, undefined> {
    const walk = new RingWalk(this.#owners, this.#pointAt(hash), this.nodes.length);
    for (let place = walk.next(); place >= 0; place = walk.next()) yield this.nodes[place]!.id;
  }

  /** Returns the fraction of the ring that each node owns, by id. The fractions sum to 1. O(points). */
  shares(): Map<string, number> {
    const owned = new Float64Array(this.nodes.length);
    for (let i = 0; i < this.#points.length; i++) {
      const before = i === 0 ? this.#points[this.#points.length - 1]! - 2 ** 32 : this.#points[i - 1]!;
      owned[this.#owners[i]!]! += this.#points[i]! - before;
    }
    return new Map(this.nodes.map(({ id }, i) => [id, owned[i]! / 2 ** 32]));
  }

  #pointAt(hash: number): number {
    // Convert a signed hash to unsigned, or the search would find the wrong point.
    const from = hash >>> 0;
    let at = this.#firstOfArc[from >>> this.#arcShift]!;
    while (at < this.#points.length && this.#points[at]! < from) at += 1;
    return at === this.#points.length ? 0 : at;
  }
}

/** Walks once around the ring from a point, returning each distinct owner. */
class RingWalk implements CandidateWalk {
  readonly #owners: Uint16Array;
  readonly #seen: Uint8Array;
  #at: number;
  #left: number;

  constructor(owners: Uint16Array, start: number, nodes: number) {
    this.#owners = owners;
    this.#seen = new Uint8Array(nodes);
    this.#at = start;
    this.#left = nodes;
  }

  next(): number {
    if (this.#left === 0) return -1;
    for (;;) {
      const owner = this.#owners[this.#at]!;
      this.#at = this.#at + 1 === this.#owners.length ? 0 : this.#at + 1;
      if (this.#seen[owner] === 1) continue;
      this.#seen[owner] = 1;
      this.#left -= 1;
      return owner;
    }
  }
}

/**
 * Returns all points in ascending order, with their owners. If points collide, the node with the lower id owns the
 * keys.
 */
function pointsOf(
  nodes: readonly PlacementNode[],
  pointsPerWeight: number,
): [points: Uint32Array, owners: Uint16Array] {
  const counts = nodes.map((node) => Math.max(1, Math.round(weightOf(node) * pointsPerWeight)));
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total > RING_POINTS_MAX)
    throw new RangeError(`a ring can have at most ${RING_POINTS_MAX} points, got ${total}: use smaller weights`);
  // Pack each point (32 bits) and its owner (16 bits) into one number, so that a typed array can sort them.
  const packed = new Float64Array(total);
  let at = 0;
  nodes.forEach(({ id }, owner) => {
    const start = hashKey(id);
    const stride = hashKey(id, 1);
    // A node's points depend only on its id, and a higher weight only appends points, so no other keys move.
    for (let i = 0; i < counts[owner]!; i++)
      packed[at++] = mix32(mix32(start + Math.imul(i, 0x9e3779b9)) ^ stride) * 65_536 + owner;
  });
  packed.sort();
  const points = new Uint32Array(total);
  const owners = new Uint16Array(total);
  for (let i = 0; i < total; i++) {
    points[i] = Math.floor(packed[i]! / 65_536);
    owners[i] = packed[i]! % 65_536;
  }
  return [points, owners];
}

/**
 * For each arc (hashes with the same top `bits` bits), returns the index of the first point at or after its start, or
 * `points.length` if there is none.
 */
function arcsOf(points: Uint32Array, bits: number): Uint32Array {
  const first = new Uint32Array(2 ** bits);
  const width = 2 ** (32 - bits);
  let at = 0;
  for (let arc = 0; arc < first.length; arc++) {
    while (at < points.length && points[at]! < arc * width) at += 1;
    first[arc] = at;
  }
  return first;
}
