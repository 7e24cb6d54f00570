/** Who takes the part of owners that are away, for stores that say `sloppy`. */
import { Rendezvous, spread } from '@quorate/patterns/partitioning';
import { sloppyQuorum } from '@quorate/patterns/quorum';
import type { Line } from './line.ts';
import type { Place, Placement } from './placement.ts';
import type { Ring } from './ring.ts';

interface Known {
  readonly ring: Ring;
  readonly line: Line;
}

/** As many as there are owners: those who are there, and whoever takes the part of the others. */
export function standingIn(
  { owners }: Placement,
  { partition }: Place,
  { ring, line }: Known,
  isUp: (member: string) => boolean = (member) => line.isUp(member),
): string[] {
  if (owners.every(isUp)) return [...owners];
  const { keepers } = ring;
  const others = keepers.flatMap(({ name, ...about }) =>
    owners.includes(name) || !isUp(name) ? [] : [{ id: name, ...about }],
  );
  // For each partition others, and the same ones whoever else comes or goes.
  const ranked = others.length === 0 ? [] : Rendezvous.of(others).preferenceList(String(partition), owners.length);
  // Those first in whose zone no copy is left.
  const zoneOf = (member: string): string | undefined => keepers.find(({ name }) => name === member)?.zone;
  const apart = spread([...owners.filter(isUp), ...ranked], owners.length + ranked.length, zoneOf);
  const preferred = [...owners, ...apart.filter((member) => !owners.includes(member))];
  return sloppyQuorum(preferred, owners.length, isUp).targets.map(({ node }) => node);
}

/** The same, and where fewer than `needed` of them are not silent, those who would stand in for the silent too. Only then: one may just be slow, and what is with a stand-in can be missed. */
export function sloppily(
  placement: Placement,
  place: Place,
  options: Known,
  needed: number,
  isUp: (member: string) => boolean = (member) => options.line.isUp(member),
): string[] {
  const { line } = options;
  const there = standingIn(placement, place, options, isUp);
  const silent = there.filter((member) => line.isSilent(member)).length;
  if (silent === 0 || there.length - silent >= needed) return there;
  const answering = standingIn(placement, place, options, (member) => isUp(member) && !line.isSilent(member));
  return [...new Set([...answering, ...there])];
}
