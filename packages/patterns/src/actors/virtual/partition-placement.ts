/** Placement strategies for the partitions of an actor directory. They are pure and deterministic. */
import { mix32 } from '../../partitioning/key-hash.ts';
import type { Placement, PlacementNode } from '../../partitioning/nodes.ts';
import { planPlacement } from '../../partitioning/placement-plan.ts';
import { Rendezvous } from '../../partitioning/rendezvous.ts';

/**
 * Returns the desired owner of each partition. `owners[p]` is the current owner of partition p. `nodes` is not empty.
 */
export type PartitionPlacement = (
  owners: readonly (string | undefined)[],
  nodes: readonly PlacementNode[],
) => readonly string[];

/**
 * Places partitions by hash, by default with rendezvous hashing. The balance is only statistical, but a membership
 * change moves only that node's share.
 */
export function placeByHash(
  placementOf: (nodes: readonly PlacementNode[]) => Placement = (nodes) => Rendezvous.of(nodes),
): PartitionPlacement {
  return (owners, nodes) => {
    const placement = placementOf(nodes);
    return owners.map((_, partition) => placement.ownerOfHash(mix32(partition + 1)));
  };
}

/** Balances partitions by weight to within one partition, with the fewest moves. See `planPlacement`. */
export const placeEvenly: PartitionPlacement = (owners, nodes) => {
  const current = owners.map((owner) => (owner === undefined ? [] : [owner]));
  return planPlacement({ nodes, replicas: 1, current }).replicas.map(([owner]) => owner!);
};
