/** Chooses the stand-ins for unreachable owners, for stores with `sloppy`. */
import { HashRing, hashKey, spread } from '@quorate/patterns/partitioning';
import { sloppyQuorum } from '@quorate/patterns/quorum';
import type { Place, Placement } from '../placement/placement.ts';
import type { Ring, StorageNode } from '../placement/ring.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';

interface Known {
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
}

/** Virtual nodes per storage node. With this many, the shares differ by about a quarter. */
const POINTS = 16;
/** The hash ring is rebuilt only when the storage nodes change. */
const circles: WeakMap<Ring, { readonly of: string; readonly circle: HashRing }> = new WeakMap();

/**
 * Returns the preference list of a partition. Each partition has its own order, which is stable when other nodes join
 * or leave.
 */
function walk(ring: Ring, keepers: readonly StorageNode[], partition: number): string[] {
  if (keepers.length === 0) return [];
  const of = keepers.map(({ name }) => name).join('\n');
  if (circles.get(ring)?.of !== of) {
    const nodes = keepers.map(({ name }) => ({ id: name }));
    circles.set(ring, { of, circle: HashRing.of(nodes, { pointsPerWeight: POINTS }) });
  }
  return [...circles.get(ring)!.circle.walk(hashKey(String(partition)))];
}

/** Returns the reachable owners, and a stand-in for each of the others. */
export function sloppyReplicas(
  { owners }: Placement,
  { partition }: Place,
  { ring, rpc }: Known,
  isUp: (member: string) => boolean = (member) => rpc.isUp(member),
): string[] {
  if (owners.every(isUp)) return [...owners];
  const { storageNodes: keepers } = ring;
  const ranked = walk(ring, keepers, partition).filter((name) => !owners.includes(name) && isUp(name));
  // Prefer zones that have no reachable copy.
  const zoneOf = (member: string): string | undefined => keepers.find(({ name }) => name === member)?.zone;
  const apart = spread([...owners.filter(isUp), ...ranked], owners.length + ranked.length, zoneOf);
  const preferred = [...owners, ...apart.filter((member) => !owners.includes(member))];
  return sloppyQuorum(preferred, owners.length, isUp).targets.map(({ node }) => node);
}

/**
 * Like `sloppyReplicas`, but adds stand-ins for suspected nodes if fewer than `needed` are responsive. It does so only
 * then, because a suspected node may just be slow, and reads can miss data on a stand-in.
 */
export function responsiveSloppyReplicas(
  placement: Placement,
  place: Place,
  options: Known,
  needed: number,
  isUp: (member: string) => boolean = (member) => options.rpc.isUp(member),
): string[] {
  const { rpc } = options;
  const there = sloppyReplicas(placement, place, options, isUp);
  const silent = there.filter((member) => rpc.isSilent(member)).length;
  if (silent === 0 || there.length - silent >= needed) return there;
  const answering = sloppyReplicas(placement, place, options, (member) => isUp(member) && !rpc.isSilent(member));
  return [...new Set([...answering, ...there])];
}
