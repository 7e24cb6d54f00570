/**
 * The placement planner computes which nodes should hold which partitions, and what must be copied to get there. It
 * only returns a plan, which the caller can review (`describePlan`), reject, or execute step by step.
 *
 * Among all placements that meet these constraints, the plan copies the fewest replicas (see `assignment-flow.ts`;
 * tested exhaustively on small cases):
 *
 * - Each partition has its replicas on different nodes.
 * - A partition's replicas are spread over zones as evenly as the zones and their sizes allow.
 * - Each node holds its weighted share, rounded up or down, as far as the zone constraint allows.
 *
 * To execute a move, copy first (`to`) and drop afterwards (`from`), so that no partition is under-replicated.
 */
import { AssignmentFlow } from './assignment-flow.ts';
import { PARTITIONS_MAX } from './fixed-partitions.ts';
import { type PlacementNode, sortedNodes } from './nodes.ts';
import { type Quotas, quotasOf } from './placement-quotas.ts';

export interface PlacementRequest {
  /** The nodes that may hold replicas. Any other node in `current` is drained. */
  readonly nodes: readonly PlacementNode[];
  /** The replication factor. */
  readonly replicas: number;
  /** The current nodes of each partition, leader first. Empty for a new partition. */
  readonly current: readonly (readonly string[])[];
}

export interface PlacementMove {
  readonly partition: number;
  /** The node that drops the replica. Absent if the move only adds one. */
  readonly from?: string;
  /** The node that receives a copy. Absent if the move only drops a surplus replica. */
  readonly to?: string;
}

export interface NodeLoad {
  readonly id: string;
  readonly zone: string | undefined;
  /** The number of replicas held before and after the plan. */
  readonly before: number;
  readonly after: number;
  /** The node's ideal number of replicas, before rounding. 0 for a node that is being drained. */
  readonly share: number;
}

export interface PlacementPlan {
  /** The final nodes of each partition, leader first. */
  readonly replicas: readonly (readonly string[])[];
  /** The moves, sorted by partition. Empty if the placement is already balanced. */
  readonly moves: readonly PlacementMove[];
  /** How many replicas are copied: the moves that have a `to`. */
  readonly copies: number;
  /** The load of each node, sorted by id. */
  readonly loads: readonly NodeLoad[];
  /** The argument for `PartitionTable.change`. */
  readonly changes: readonly (readonly [partition: number, nodes: readonly string[]])[];
}

/** Maximum of partitions × nodes. The planner's matrices take one byte per cell. */
export const PLACEMENT_CELLS_MAX = 0x800_0000;

/**
 * Returns the plan with the fewest copies. The result is deterministic. Adding a node to 100 nodes that hold 1,024
 * partitions with three replicas takes about 0.1 seconds.
 *
 * @throws `RangeError` if there are fewer nodes than replicas, no partitions, or more than 2^27 partitions × nodes.
 */
export function planPlacement(request: PlacementRequest): PlacementPlan {
  const { replicas, current } = request;
  const nodes = sortedNodes(request.nodes);
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > nodes.length)
    throw new RangeError(
      `replicas must be a whole number from 1 to the number of nodes (${nodes.length}), got ${replicas}`,
    );
  if (current.length < 1 || current.length > PARTITIONS_MAX || current.length * nodes.length > PLACEMENT_CELLS_MAX)
    throw new RangeError(
      `there must be 1 to ${PARTITIONS_MAX} partitions, and partitions × nodes must be at most ${PLACEMENT_CELLS_MAX}, got ${current.length} partitions and ${nodes.length} nodes`,
    );
  const places = new Map(nodes.map(({ id }, place) => [id, place]));
  const held = current.map((ids) => [...new Set(ids)].flatMap((id) => places.get(id) ?? []));
  const quotas = quotasOf(nodes, current.length, replicas);
  const flow = new AssignmentFlow(held, nodes.length, replicas, quotas);
  flow.solve();
  const target = orderReplicas(nodes, held, flow);
  return { replicas: target, ...differences(nodes, current, target), loads: loadsOf(nodes, current, flow, quotas) };
}

/**
 * Orders each partition's replicas. Retained ones come first, in their old order. New ones follow, starting with the
 * node that leads the fewest partitions, which spreads new leaders.
 */
function orderReplicas(
  nodes: readonly PlacementNode[],
  held: readonly (readonly number[])[],
  flow: AssignmentFlow,
): string[][] {
  const leads = new Int32Array(nodes.length);
  const staying = held.map((places, partition) => places.filter((place) => flow.holds(partition, place)));
  for (const [leader] of staying) if (leader !== undefined) leads[leader]! += 1;
  return staying.map((kept, partition) => {
    const added: number[] = [];
    for (let place = 0; place < nodes.length; place++)
      if (flow.holds(partition, place) && !kept.includes(place)) added.push(place);
    const lead = (place: number): number => leads[place]! / Math.max(1, flow.loadOf(place));
    added.sort((a, b) => lead(a) - lead(b) || a - b);
    if (kept.length === 0) leads[added[0]!]! += 1;
    return [...kept, ...added].map((place) => nodes[place]!.id);
  });
}

function differences(
  nodes: readonly PlacementNode[],
  current: readonly (readonly string[])[],
  target: readonly (readonly string[])[],
): Pick<PlacementPlan, 'moves' | 'copies' | 'changes'> {
  const zones = new Map(nodes.map(({ id, zone }) => [id, zone]));
  const moves: PlacementMove[] = [];
  const changes: (readonly [number, readonly string[]])[] = [];
  target.forEach((after, partition) => {
    const before = current[partition]!;
    if (before.length === after.length && before.every((id, i) => id === after[i])) return;
    changes.push([partition, after]);
    const dropped = before.filter((id) => !after.includes(id));
    for (const to of after.filter((id) => !before.includes(id))) {
      // Pair the new replica with a dropped one in the same zone, which is the nearest source to copy from.
      const near = dropped.findIndex((id) => zones.get(id) === zones.get(to));
      const [from] = dropped.splice(Math.max(0, near), 1);
      moves.push(from === undefined ? { partition, to } : { partition, from, to });
    }
    for (const from of dropped) moves.push({ partition, from });
  });
  return { moves, copies: moves.filter(({ to }) => to !== undefined).length, changes };
}

function loadsOf(
  nodes: readonly PlacementNode[],
  current: readonly (readonly string[])[],
  flow: AssignmentFlow,
  { shares }: Quotas,
): NodeLoad[] {
  const before = new Map<string, number>();
  for (const ids of current) for (const id of ids) before.set(id, (before.get(id) ?? 0) + 1);
  const staying = nodes.map(
    ({ id, zone }, place): NodeLoad => ({
      id,
      zone,
      before: before.get(id) ?? 0,
      after: flow.loadOf(place),
      share: shares[place]!,
    }),
  );
  const known = new Set(nodes.map(({ id }) => id));
  const leaving = [...before]
    .filter(([id]) => !known.has(id))
    .map(([id, held]): NodeLoad => ({ id, zone: undefined, before: held, after: 0, share: 0 }));
  return [...staying, ...leaving].sort((a, b) => (a.id < b.id ? -1 : 1));
}

const MOVES_SHOWN = 50;

/** Formats a plan for display: up to fifty moves, then each node's load before and after. */
export function describePlan(plan: PlacementPlan): string {
  const { moves, copies, loads } = plan;
  const total = plan.replicas.reduce((sum, { length }) => sum + length, 0);
  const lines = [
    `${copies} of ${total} replicas are copied, ${moves.filter(({ from }) => from !== undefined).length} are dropped`,
  ];
  for (const { partition, from, to } of moves.slice(0, MOVES_SHOWN)) {
    if (to === undefined) lines.push(`  partition ${partition}: drop from ${from}`);
    else if (from === undefined) lines.push(`  partition ${partition}: copy to ${to}`);
    else lines.push(`  partition ${partition}: ${from} -> ${to}`);
  }
  if (moves.length > MOVES_SHOWN) lines.push(`  and ${moves.length - MOVES_SHOWN} more`);
  const width = Math.max(...loads.map(({ id }) => id.length));
  for (const { id, zone, before, after, share } of loads) {
    const where = zone === undefined ? '' : ` in ${zone}`;
    lines.push(`  ${id.padEnd(width)}  ${before} -> ${after} (share ${share.toFixed(1)})${where}`);
  }
  return lines.join('\n');
}
