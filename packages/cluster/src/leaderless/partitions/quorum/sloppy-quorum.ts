/** Chooses the stand-ins for unreachable owners, for stores with `sloppy`. */
import { HashRing, hashKey, spread } from '@quorate/patterns/partitioning';
import { sloppyQuorum } from '@quorate/patterns/quorum';
import type { Place, Placement } from '../placement/placement.ts';
import type { Ring, StorageNode } from '../placement/ring.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';

interface RingAndRpc {
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
}

/** Virtual nodes per storage node. With this many, the shares differ by about a quarter. */
const POINTS = 16;
/** The hash ring is rebuilt only when the storage nodes change. */
const hashRings: WeakMap<Ring, { readonly of: string; readonly hashRing: HashRing }> = new WeakMap();

/**
 * Returns the preference list of a partition. Each partition has its own order, which is stable when other nodes join
 * or leave.
 */
function preferenceList(ring: Ring, storageNodes: readonly StorageNode[], partition: number): string[] {
  if (storageNodes.length === 0) return [];
  const of = storageNodes.map(({ name }) => name).join('\n');
  if (hashRings.get(ring)?.of !== of) {
    const nodes = storageNodes.map(({ name }) => ({ id: name }));
    hashRings.set(ring, { of, hashRing: HashRing.of(nodes, { pointsPerWeight: POINTS }) });
  }
  return [...hashRings.get(ring)!.hashRing.walk(hashKey(String(partition)))];
}

/** Returns the reachable owners, and a stand-in for each of the others. */
export function sloppyReplicas(
  { owners }: Placement,
  { partition }: Place,
  { ring, rpc }: RingAndRpc,
  isUp: (member: string) => boolean = (member) => rpc.isUp(member),
): string[] {
  if (owners.every(isUp)) return [...owners];
  const { storageNodes } = ring;
  const ranked = preferenceList(ring, storageNodes, partition).filter((name) => !owners.includes(name) && isUp(name));
  // Prefer zones that have no reachable copy.
  const zoneOf = (member: string): string | undefined => storageNodes.find(({ name }) => name === member)?.zone;
  const byZone = spread([...owners.filter(isUp), ...ranked], owners.length + ranked.length, zoneOf);
  const preferred = [...owners, ...byZone.filter((member) => !owners.includes(member))];
  return sloppyQuorum(preferred, owners.length, isUp).targets.map(({ node }) => node);
}

/**
 * Like `sloppyReplicas`, but adds stand-ins for suspected nodes if fewer than `needed` are responsive. It does so only
 * then, because a suspected node may just be slow, and reads can miss data on a stand-in.
 */
export function responsiveSloppyReplicas(
  placement: Placement,
  place: Place,
  options: RingAndRpc,
  needed: number,
  isUp: (member: string) => boolean = (member) => options.rpc.isUp(member),
): string[] {
  const { rpc } = options;
  const reachable = sloppyReplicas(placement, place, options, isUp);
  const silent = reachable.filter((member) => rpc.isSilent(member)).length;
  if (silent === 0 || reachable.length - silent >= needed) return reachable;
  const responsive = sloppyReplicas(placement, place, options, (member) => isUp(member) && !rpc.isSilent(member));
  return [...new Set([...responsive, ...reachable])];
}
