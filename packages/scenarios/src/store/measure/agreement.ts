import type { DataNode } from '@quorate/cluster/store';

/** Whether every partition is stored by its owners and no other process, and all its replicas are identical. */
export function hasConverged(nodes: readonly DataNode[], replicas: number): boolean {
  const { partitions } = nodes[0]!.ring;
  if (partitions.length === 0) return false;
  const ownersOf = new Map<number, readonly string[]>();
  for (const { partition, owners, next } of partitions) {
    if (owners.length !== Math.min(replicas, nodes.length) || owners.some((owner) => !next.includes(owner)))
      return false;
    ownersOf.set(partition, owners);
  }
  const digests = new Map<number, string>();
  let kept = 0;
  for (const { address, ring } of nodes)
    for (const { partition, digest, isWhole } of ring.held) {
      if (!isWhole || !ownersOf.get(partition)?.includes(address)) return false;
      if ((digests.get(partition) ?? digest) !== digest) return false;
      digests.set(partition, digest);
      kept += 1;
    }
  return kept === partitions.length * Math.min(replicas, nodes.length);
}
