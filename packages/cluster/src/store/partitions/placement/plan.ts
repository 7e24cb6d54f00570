/** Who should keep which partitions, one step from how it is now. */
import { type PlacementNode, planPlacement } from '@quorate/patterns/partitioning';
import { majority, type Owners, sameNames } from './placement.ts';

export interface PlanRequest {
  readonly replicas: number;
  /** Who keeps data, and can be reached or will be again. An owner that is not among them and not `gone` hands over what it has. */
  readonly members: readonly PlacementNode[];
  /** Who will not come back with what it had. */
  readonly gone: ReadonlySet<string>;
  /** Who can be reached. A partition is left as it is when more than half of its owners cannot: they may be on the other side of a cut, and go on there. */
  readonly present: ReadonlySet<string>;
  /** Who may have come back with less than it had, and has not caught up. */
  readonly blank?: ReadonlySet<string>;
  /** Of those who are gone, who is waited for no longer, wherever it may be. */
  readonly givenUp: ReadonlySet<string>;
  /** Most of those who take part cannot be reached, and may plan as well: only a partition of which most owners can is changed. */
  readonly isMinority?: boolean;
  /** By partition; undefined for one that nobody keeps yet. */
  readonly current: readonly (Owners | undefined)[];
}

/** The partitions that change, and how. One that moves already is left alone, unless somebody is gone that it needs. */
export function planStep({
  replicas,
  members,
  gone,
  present,
  blank,
  givenUp,
  isMinority = false,
  current,
}: PlanRequest): [partition: number, to: Owners][] {
  // So that one that is cut off from all others does not make a plan of its own.
  if (members.filter(({ id }) => present.has(id)).length < majority(replicas)) return [];
  const known = new Map(members.map(({ id, zone }) => [id, zone]));
  const target = targetOf({ replicas, members, current });
  return current.flatMap((placed, partition): [number, Owners][] => {
    const wanted = target[partition]!;
    const owners = placed?.owners ?? [];
    if (isMinority && owners.filter((owner) => present.has(owner)).length < majority(owners.length)) return [];
    if (placed === undefined) return [[partition, { owners: wanted, next: wanted }]];
    const awaited = placed.owners.filter((owner) => !givenUp.has(owner));
    if (awaited.length === 0) return [[partition, { owners: wanted, next: wanted }]];
    // So many have, together, every write that more than half have acknowledged.
    const there = awaited.filter((owner) => present.has(owner));
    const knowing = there.filter((owner) => blank?.has(owner) !== true);
    if (there.length < awaited.length && knowing.length < awaited.length / 2) return [];
    // They may only have the names of those who have it (`inherited.ts`), and whoever took it from them would count as whole.
    if (knowing.length === 0 && there.length === owners.length && sameNames(owners, placed.next)) return [];
    const staying = awaited.filter((owner) => !gone.has(owner));
    const isUnderWay = !sameNames(placed.owners, placed.next) && placed.next.every((owner) => known.has(owner));
    if (isUnderWay && staying.length === placed.owners.length) return [];
    const next = stepTo(staying, wanted, known);
    if (sameNames(staying, placed.owners) && sameNames(next, placed.next)) return [];
    return [[partition, { owners: staying, next }]];
  });
}

/** Who keeps each partition after the last step. */
export function targetOf({
  replicas,
  members,
  current,
}: Pick<PlanRequest, 'replicas' | 'members' | 'current'>): readonly (readonly string[])[] {
  return planPlacement({
    nodes: members,
    replicas: Math.min(replicas, members.length),
    current: current.map((placed) => placed?.next ?? []),
  }).replicas;
}

/** Replaces one of them, or adds or drops one. Within a zone where it can: else two copies would be in one for a while. */
function stepTo(
  owners: readonly string[],
  wanted: readonly string[],
  zones: ReadonlyMap<string, string | undefined>,
): readonly string[] {
  const [added] = wanted.filter((owner) => !owners.includes(owner));
  const going = owners.filter((owner) => !wanted.includes(owner));
  const zone = added && zones.get(added);
  const dropped = going.find((owner) => zone !== undefined && zones.get(owner) === zone) ?? going[0];
  if (added === undefined && dropped === undefined) return owners;
  const isShort = added !== undefined && owners.length < wanted.length;
  const kept = isShort ? owners : owners.filter((owner) => owner !== dropped);
  return added === undefined ? kept : [...kept, added];
}
