import { HashRing as Ring } from '@quorate/patterns/partitioning';
import { checkOptions, count, type Rules } from '../platform/options.ts';

/** A node's name, or an object with its name, its relative `weight` (default 1) and its failure `zone`. */
export type RingNode = string | { readonly id: string; readonly weight?: number; readonly zone?: string };

/** Options of {@link hashRing}. */
export interface HashRingOptions {
  /** Virtual nodes per node. More spread the keys more evenly and use more memory. Default 256, for about ±6%. */
  readonly pointsPerNode?: number | undefined;
}

/** A consistent hash ring. */
export interface HashRing {
  /** The node names, sorted. */
  readonly nodes: readonly string[];
  /** Returns the node that owns `key`. */
  owner(key: string): string;
  /** Returns up to `count` distinct nodes for the replicas of `key`, starting with the owner and spread over zones. */
  owners(key: string, count: number): string[];
  /** Adds a node, or updates its weight or zone. Keys move only to or from that node. */
  add(node: RingNode): void;
  /** Removes a node. Only its keys move. The last node cannot be removed. */
  remove(node: string): void;
}

const RULES: Rules<HashRingOptions> = { pointsPerNode: count };

/**
 * Creates a consistent hash ring. Processes with the same nodes map each key to the same node, without coordination.
 * When a node is added or removed, only its share of the keys moves.
 *
 * @example
 * const ring = hashRing(['cache-a', 'cache-b', 'cache-c']);
 * const node = ring.owner('user:7');
 */
export function hashRing(nodes: readonly RingNode[], options: HashRingOptions = {}): HashRing {
  if (!Array.isArray(nodes) || nodes.length === 0)
    throw new TypeError("hashRing: nodes must be a non-empty array, such as ['a', 'b']");
  checkOptions('hashRing', options, RULES);
  const { pointsPerNode: pointsPerWeight = 256 } = options;
  let ring = Ring.of(nodes.map(placed), { pointsPerWeight });
  return {
    get nodes() {
      return ring.nodes.map(({ id }) => id);
    },
    owner: (key) => ring.ownerOf(key),
    owners: (key, count) => ring.preferenceList(key, count),
    add(node) {
      ring = ring.with(placed(node));
    },
    remove(node) {
      ring = ring.without(node);
    },
  };
}

function placed(node: RingNode): Exclude<RingNode, string> {
  return typeof node === 'object' && node !== null ? node : { id: node };
}
