/** A cell's weight and size limit, for `planBuckets`. */
import { planPlacement } from '../partitioning/placement-plan.ts';
import { bucketUnit, type CellTable, type Unit } from './cell-table.ts';

export interface CellCapacity {
  readonly id: string;
  /** Relative share of the buckets, greater than 0. Default 1. */
  readonly weight?: number;
  /** Maximum number of buckets. Cells have a fixed maximum size, so growth requires more cells. Default: no limit. */
  readonly bucketsMax?: number;
}

export interface BucketMove {
  readonly unit: Unit;
  readonly from: string;
  readonly to: string;
}

export type CellPlan =
  | { readonly kind: 'moves'; readonly moves: readonly BucketMove[] }
  /** These cells would exceed `bucketsMax`. Add more cells. */
  | { readonly kind: 'too-few-cells'; readonly cells: readonly string[] };

/**
 * Plans the fewest moves that give each cell its share of the buckets, to within one. Unlisted cells are emptied, and
 * pinned keys do not move. See `planPlacement`.
 */
export function planBuckets(table: CellTable, cells: readonly CellCapacity[]): CellPlan {
  const homes = Array.from({ length: table.bucketCount }, (_, bucket) => table.homeOfUnit(bucketUnit(bucket)).cell);
  const nodes = cells.map(({ id, weight = 1 }) => ({ id, weight }));
  const plan = planPlacement({ nodes, replicas: 1, current: homes.map((cell) => [cell]) });
  const maxOf = new Map(cells.map(({ id, bucketsMax = Number.POSITIVE_INFINITY }) => [id, bucketsMax]));
  const overfull = plan.loads.filter(({ id, after }) => after > (maxOf.get(id) ?? 0) && after > 0).map(({ id }) => id);
  if (overfull.length > 0) return { kind: 'too-few-cells', cells: overfull };
  const moves = plan.replicas.flatMap(([to], bucket) => {
    const from = homes[bucket]!;
    return to === from ? [] : [{ unit: bucketUnit(bucket), from, to: to! }];
  });
  return { kind: 'moves', moves };
}
