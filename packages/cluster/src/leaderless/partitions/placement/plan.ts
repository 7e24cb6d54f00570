/** Computes the next step from the current owners of each partition towards a balanced assignment. */
import { type PlacementNode, planPlacement } from '@quorate/patterns/partitioning';
import { type NodeConditions, partitionStateOf } from './partition-state.ts';
import { majority, type Owners, sameNames } from './placement.ts';

export interface PlanRequest extends NodeConditions {
  readonly replicas: number;
  /** The nodes that should own partitions. An owner that is neither listed here nor `gone` hands its data over. */
  readonly members: readonly PlacementNode[];
  /** Nodes that have been absent for long enough to be replaced. */
  readonly gone: ReadonlySet<string>;
  /**
   * Most storage nodes are unreachable and may be planning too. Only partitions with a majority of their owners on this
   * side are changed.
   */
  readonly isMinority?: boolean;
  /** By node, the partitions of which it still has a copy from an earlier run. */
  readonly retained?: ReadonlyMap<string, readonly number[]> | undefined;
  /** By partition. Undefined for one without owners. */
  readonly current: readonly (Owners | undefined)[];
}

/**
 * Returns the partitions that change, and how. A move in progress is left alone unless it needs a node that is gone.
 */
export function planStep(request: PlanRequest): [partition: number, to: Owners][] {
  const { members, gone, present, isMinority = false, current } = request;
  if (members.length === 0) return [];
  const zones = new Map(members.map(({ id, zone }) => [id, zone]));
  const target = targetOf(request);
  return current.flatMap((placed, partition): [number, Owners][] => {
    const wanted = target[partition]!;
    const { owners = [], next: planned = [] } = placed ?? {};
    if (isMinority && owners.filter((owner) => present.has(owner)).length < majority(owners.length)) return [];
    const state = partitionStateOf(placed, request);
    if (state.kind === 'unavailable') return [];
    if (state.kind === 'unassigned' || state.kind === 'lost') return [[partition, { owners: wanted, next: wanted }]];
    const staying = state.owners.filter((owner) => !gone.has(owner));
    const canFinish = staying.length === owners.length && planned.every((owner) => zones.has(owner));
    if (state.kind === 'moving' && canFinish) return [];
    const next = stepTo(staying, wanted, zones);
    if (sameNames(staying, owners) && sameNames(next, planned)) return [];
    return [[partition, { owners: staying, next }]];
  });
}

/** Whether enough of the members are present to form a quorum. Otherwise an isolated node would plan on its own. */
export function hasQuorum({
  replicas,
  members,
  present,
}: Pick<PlanRequest, 'replicas' | 'members' | 'present'>): boolean {
  return members.filter(({ id }) => present.has(id)).length >= majority(replicas);
}

/** Returns the owners of each partition after the last step. */
export function targetOf(
  request: Pick<PlanRequest, 'replicas' | 'members' | 'current' | 'retained'>,
): readonly (readonly string[])[] {
  const { members, current, retained } = request;
  const replicas = Math.min(request.replicas, members.length);
  const assigned = current.map((placed) => [...(placed?.next ?? [])]);
  for (const member of members) preferRetained(assigned, member, retained?.get(member.id) ?? [], members, replicas);
  return planPlacement({ nodes: members, replicas, current: assigned }).replicas;
}

/**
 * Enters a restarted node into the partitions that it has on disk. The planner avoids moves, so it keeps the node
 * there, and only the changes need to be copied. This applies only to the node's first assignment, so that later plans
 * are stable.
 */
function preferRetained(
  assigned: string[][],
  { id, zone }: PlacementNode,
  partitions: readonly number[],
  members: readonly PlacementNode[],
  replicas: number,
): void {
  if (partitions.length === 0 || assigned.some((owners) => owners.includes(id))) return;
  const loads = new Map(members.map((member) => [member.id, 0]));
  for (const owner of assigned.flat()) if (loads.has(owner)) loads.set(owner, loads.get(owner)! + 1);
  const sameZone = new Set(
    members.flatMap((member) => (zone !== undefined && member.zone === zone ? [member.id] : [])),
  );
  // Replace an owner that is leaving anyway, else one in the same zone, else the one with the most partitions.
  const rank = (owner: string): number =>
    loads.has(owner) ? loads.get(owner)! + (sameZone.has(owner) ? assigned.length : 0) : Number.MAX_SAFE_INTEGER;
  for (const owners of partitions.flatMap((partition) => (partition in assigned ? [assigned[partition]!] : []))) {
    if (owners.length >= replicas) {
      const replaced = owners.sort((a, b) => rank(a) - rank(b)).pop()!;
      if (loads.has(replaced)) loads.set(replaced, loads.get(replaced)! - 1);
    }
    owners.push(id);
  }
}

/** Adds, drops or replaces one owner. It replaces within a zone if possible, so that no zone holds two copies. */
function stepTo(
  owners: readonly string[],
  wanted: readonly string[],
  zones: ReadonlyMap<string, string | undefined>,
): readonly string[] {
  const [added] = wanted.filter((owner) => !owners.includes(owner));
  const leaving = owners.filter((owner) => !wanted.includes(owner));
  const zone = added && zones.get(added);
  const dropped = leaving.find((owner) => zone !== undefined && zones.get(owner) === zone) ?? leaving[0];
  if (added === undefined && dropped === undefined) return owners;
  const isShort = added !== undefined && owners.length < wanted.length;
  const kept = isShort ? owners : owners.filter((owner) => owner !== dropped);
  return added === undefined ? kept : [...kept, added];
}
