import type { ListOptions } from '@quorate/engines';
import { attach, checkAbove, checkKnown, withTimeouts } from '@quorate/engines/internal';
import { formatMetrics, type Metric } from '@quorate/env';
import { bucketOfUnit, keyOf, type MoveRecord, type MoveStep } from '@quorate/patterns/cells';
import type { DeclaredCell } from './layout.ts';
import { type AnyCoordinator, LAYOUTS, LayoutStore } from './layout-store.ts';

/** A cell and what it owns. */
export interface CellStatus extends DeclaredCell {
  /** The number of buckets that it owns. */
  readonly buckets: number;
  /** The number of tenants that are pinned to it. */
  readonly pinnedTenants: number;
}

/** A move of one tenant, or of a bucket of tenants. */
export interface CellMove {
  /** The number of the move. */
  readonly id: number;
  /** The tenant, or undefined if the whole bucket moves. */
  readonly tenant: string | undefined;
  readonly bucket: number;
  readonly from: string;
  readonly to: string;
  /** Requests are held during `fencing`, `catching-up` and `cutting-over`. The move commits with `cutting-over`. */
  readonly step: MoveStep;
}

/** The state of one set of cells. */
export interface CellSetStatus {
  readonly name: string;
  /** The version of the routing table, which increases with each move. */
  readonly epoch: number;
  /** The number of buckets that tenants are hashed to. */
  readonly buckets: number;
  readonly cells: readonly CellStatus[];
  /** The tenants that have been moved individually. All others are in the cell of their bucket. */
  readonly pins: readonly { readonly tenant: string; readonly cell: string }[];
  /** The unfinished moves. */
  readonly moves: readonly CellMove[];
  /** True if there are unfinished moves and no process is working on them. Run `quorate cells resume`. */
  readonly isInterrupted: boolean;
}

export function describeMove({ move, unit, from, to, step }: MoveRecord, buckets: number): CellMove {
  return { id: move, tenant: keyOf(unit), bucket: bucketOfUnit(unit, buckets), from, to, step };
}

export async function statusOf(shared: AnyCoordinator, store: LayoutStore): Promise<CellSetStatus> {
  const { cells, migration } = await store.load();
  const { epoch, buckets, pins } = migration.table;
  const hasMover = async (): Promise<boolean> => (await shared.locks(store.key)).some(({ name }) => name === store.key);
  return {
    name: store.name,
    epoch,
    buckets: buckets.length,
    cells: cells.map((cell) => ({
      ...cell,
      buckets: buckets.filter((home) => home.cell === cell.name).length,
      pinnedTenants: pins.filter(([, home]) => home.cell === cell.name).length,
    })),
    pins: pins.map(([tenant, { cell }]) => ({ tenant, cell })),
    moves: migration.moves.map((move) => describeMove(move, buckets.length)),
    isInterrupted: migration.moves.length > 0 && !(await hasMover()),
  };
}

export function statusMetrics({ name: set, cells, moves, isInterrupted }: CellSetStatus): string {
  const gauge = (name: string, help: string, samples: Metric['samples']): Metric => ({
    name,
    type: 'gauge',
    help,
    samples,
  });
  const perCell = (field: 'buckets' | 'pinnedTenants'): Metric['samples'] =>
    cells.map((cell) => ({ labels: { set, cell: cell.name }, value: cell[field] }));
  const perSet = (value: number): Metric['samples'] => [{ labels: { set }, value }];
  return formatMetrics([
    gauge('quorate_cell_buckets', 'Buckets that the cell owns.', perCell('buckets')),
    gauge('quorate_cell_pinned_tenants', 'Tenants that are pinned to the cell.', perCell('pinnedTenants')),
    gauge('quorate_cell_moves', 'Unfinished moves.', perSet(moves.length)),
    gauge('quorate_cell_moves_interrupted', '1 if unfinished moves have no mover.', perSet(Number(isInterrupted))),
  ]);
}

/**
 * Lists every set of cells, with its cells, pinned tenants and unfinished moves. It only reads, and needs none of the
 * application's code.
 *
 * @example
 * for (const { name, cells, moves } of await listCells(shared)) console.log(name, cells.length, moves.length);
 */
export async function listCells(shared: AnyCoordinator, options: ListOptions = {}): Promise<readonly CellSetStatus[]> {
  attach(shared, 'listCells()');
  checkKnown('listCells', options, { timeoutMs: true });
  const { timeoutMs } = options;
  if (timeoutMs !== undefined) checkAbove('timeoutMs', timeoutMs, 0);
  const { env, backend } = shared.context;
  const keys = await withTimeouts(env, backend.records, timeoutMs).list(LAYOUTS);
  const stores = keys.map(({ key }) => new LayoutStore(shared, key.slice(LAYOUTS.length), timeoutMs));
  return Promise.all(stores.map((store) => statusOf(shared, store)));
}
