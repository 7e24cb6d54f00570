/** Decides which units move where. Pure. */
import { invalid } from '@quorate/engines/internal';
import { CellTable, keyUnit, PINS_MAX, planBuckets, type Unit } from '@quorate/patterns/cells';
import { cellNamed, type DeclaredCell, encodeLayout, type Layout } from './layout.ts';

export interface PlannedMove {
  readonly unit: Unit;
  readonly to: string;
}

/** Leaves room for unfinished moves below Consul's limit of 512 KiB per value, the smallest of any backend. */
const LAYOUT_MAX_BYTES = 400_000;

/** The first table, in which each cell has its share of the buckets. */
export function firstTable(cells: readonly DeclaredCell[], buckets: number): CellTable {
  const homes = Array.from({ length: buckets }, (_, bucket) => cells[bucket % cells.length]!.name);
  for (const { unit, to } of balance(CellTable.of(homes), cells)) homes[Number(unit.slice(1))] = to;
  return CellTable.of(homes);
}

export function planMove(layout: Layout, tenant: string, to: string): PlannedMove[] {
  const table = CellTable.restore(layout.migration.table);
  const target = cellNamed(layout, to);
  if (table.homeOf(tenant).cell === to) return [];
  if (target.isDraining) throw invalid(`cell ${to} is draining: add it again before you move tenants to it`);
  const unit = keyUnit(tenant);
  // If the backend rejected the write that commits the move, the tenant would already be paused.
  const isFull = table.pins.length >= PINS_MAX || encodeLayout(layout).length > LAYOUT_MAX_BYTES;
  if (isFull && table.unitOf(tenant) !== unit)
    throw invalid(
      `the cell table is full, with ${table.pins.length} pinned tenants: move some back to their bucket's cell`,
    );
  return [{ unit, to }];
}

/** Gives each cell that is not draining its share of the buckets. Pinned tenants stay. */
export function planRebalance(layout: Layout): readonly PlannedMove[] {
  const targets = layout.cells.filter(({ isDraining }) => !isDraining);
  return balance(CellTable.restore(layout.migration.table), targets);
}

/** Empties one cell. Its pinned tenants join their buckets, and nothing moves between the other cells. */
export function planDrain(layout: Layout, cell: string): PlannedMove[] {
  const table = CellTable.restore(layout.migration.table);
  const targets = layout.cells.filter(({ name, isDraining }) => !isDraining && name !== cell);
  if (targets.length === 0) throw invalid(`no other cell can take the tenants of ${cell}`);
  const buckets = balance(table, targets).filter(({ from }) => from === cell);
  const after = buckets.reduce((next, { unit, to }) => next.move(unit, to), table);
  const tenants = table.pins
    .filter((tenant) => table.homeOf(tenant).cell === cell)
    .map((tenant) => {
      const home = after.homeOfBucketOf(tenant).cell;
      return { unit: keyUnit(tenant), to: (targets.find(({ name }) => name === home) ?? targets[0]!).name };
    });
  return [...buckets, ...tenants];
}

function balance(table: CellTable, cells: readonly DeclaredCell[]): readonly (PlannedMove & { from: string })[] {
  const plan = planBuckets(
    table,
    cells.map(({ name, weight }) => ({ id: name, weight })),
  );
  // No cell has a `bucketsMax`, so there are never too few.
  return plan.kind === 'moves' ? plan.moves : [];
}
