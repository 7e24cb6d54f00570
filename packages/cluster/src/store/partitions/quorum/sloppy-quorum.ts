/** Who takes the part of owners that are away, for stores that say `sloppy`. */
import { HashRing, hashKey, spread } from '@quorate/patterns/partitioning';
import { sloppyQuorum } from '@quorate/patterns/quorum';
import type { Place, Placement } from '../placement/placement.ts';
import type { Ring, StorageNode } from '../placement/ring.ts';
import type { PartitionRpc } from '../rpc/partition-rpc.ts';

interface Known {
  readonly ring: Ring;
  readonly rpc: PartitionRpc;
}

/** Enough for shares that differ by a quarter. */
const POINTS = 16;
/** Made again only when somebody has come or gone. */
const circles: WeakMap<Ring, { readonly of: string; readonly circle: HashRing }> = new WeakMap();

/** All keepers, as a walk around a ring of hashes meets them: for each partition in another order, which stays whoever else comes or goes. */
function walk(ring: Ring, keepers: readonly StorageNode[], partition: number): string[] {
  if (keepers.length === 0) return [];
  const of = keepers.map(({ name }) => name).join('\n');
  if (circles.get(ring)?.of !== of) {
    const nodes = keepers.map(({ name }) => ({ id: name }));
    circles.set(ring, { of, circle: HashRing.of(nodes, { pointsPerWeight: POINTS }) });
  }
  return [...circles.get(ring)!.circle.walk(hashKey(String(partition)))];
}

/** As many as there are owners: those who are there, and whoever takes the part of the others. */
export function sloppyReplicas(
  { owners }: Placement,
  { partition }: Place,
  { ring, rpc }: Known,
  isUp: (member: string) => boolean = (member) => rpc.isUp(member),
): string[] {
  if (owners.every(isUp)) return [...owners];
  const { storageNodes: keepers } = ring;
  const ranked = walk(ring, keepers, partition).filter((name) => !owners.includes(name) && isUp(name));
  // Those first in whose zone no copy is left.
  const zoneOf = (member: string): string | undefined => keepers.find(({ name }) => name === member)?.zone;
  const apart = spread([...owners.filter(isUp), ...ranked], owners.length + ranked.length, zoneOf);
  const preferred = [...owners, ...apart.filter((member) => !owners.includes(member))];
  return sloppyQuorum(preferred, owners.length, isUp).targets.map(({ node }) => node);
}

/** The same, and where fewer than `needed` of them are not silent, those who would stand in for the silent too. Only then: one may just be slow, and what is with a stand-in can be missed. */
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
