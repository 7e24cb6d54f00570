/** A node on which keys can be placed. */
import { textKey } from '../base/index.ts';

export interface PlacementNode {
  /** A unique id. Placement depends on it, so renaming a node moves its keys. */
  readonly id: string;
  /** The node's relative share of the keys, from 1e-100 to 1e100. Default 1. */
  readonly weight?: number;
  /** The failure domain, such as a rack or availability zone. All nodes without a zone count as one zone. */
  readonly zone?: string;
}

/** An immutable mapping from keys to nodes. Adding or removing a node returns a new placement. */
export interface Placement {
  readonly nodes: readonly PlacementNode[];
  /** The id of the node that owns a key. */
  ownerOf(key: string): string;
  /** Like `ownerOf`, for a precomputed unsigned 32-bit hash. */
  ownerOfHash(hash: number): string;
}

/** Outside these limits, sums of weights can overflow and quotients can underflow. */
const WEIGHT_MIN = 1e-100;
const WEIGHT_MAX = 1e100;

export const NODES_MAX = 65_535;

/**
 * Validates the nodes and sorts them by id, so that a placement does not depend on their order.
 *
 * @throws `RangeError` if there are no nodes or too many, if ids are duplicated, or if a weight is not from 1e-100 to
 * 1e100.
 */
export function sortedNodes(nodes: readonly PlacementNode[]): readonly PlacementNode[] {
  if (nodes.length === 0 || nodes.length > NODES_MAX)
    throw new RangeError(`a placement must have 1 to ${NODES_MAX} nodes, got ${nodes.length}`);
  const named = nodes.map((node) => ({ name: textKey(node.id, 'the id of a node'), node }));
  named.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  const sorted = named.map(({ node }) => node);
  sorted.forEach((node, i) => {
    if (named[i]!.name === named[i + 1]?.name)
      throw new RangeError(`node ids must differ, got ${JSON.stringify(node.id)} twice`);
    if (!(weightOf(node) >= WEIGHT_MIN && weightOf(node) <= WEIGHT_MAX))
      throw new RangeError(
        `the weight of ${JSON.stringify(node.id)} must be greater than 0, from ${WEIGHT_MIN} to ${WEIGHT_MAX}, got ${node.weight}`,
      );
  });
  return sorted;
}

export function weightOf(node: PlacementNode): number {
  return node.weight ?? 1;
}

/** Returns the nodes other than `id`. A numeric id matches its string form. */
export function nodesWithout<N extends PlacementNode>(nodes: readonly N[], id: string): readonly N[] {
  const name = textKey(id, 'the id of a node');
  return nodes.filter((node) => textKey(node.id) !== name);
}
