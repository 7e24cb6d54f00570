import {
  attach,
  boundary,
  checkCalls,
  invalid,
  type Names,
  shown,
  sleepUnlessAborted,
} from '@quorate/engines/internal';
import { ANY, rejects } from '@quorate/patterns/base';
import { CellTable } from '@quorate/patterns/cells';
import { Mover } from '../mover/mover.ts';
import { type CellControlOptions, type MoveOptions, type MoverSettings, moverSettings } from '../mover/options.ts';
import type { CellMoveResult } from '../mover/results.ts';
import { seedCell } from '../ownership/seed.ts';
import { checkTenant } from '../tenant.ts';
import {
  BUCKETS_MAX,
  CELLS_MAX,
  type CellDeclaration,
  cellNamed,
  DECLARATION,
  DEFAULT_SET,
  declaredCell,
  type Layout,
} from './layout.ts';
import { type AnyCoordinator, LayoutStore } from './layout-store.ts';
import { firstTable, planDrain, planMove, planRebalance } from './plans.ts';
import { type CellSetStatus, statusMetrics, statusOf } from './status.ts';

/** Options of {@link CellControl.init}. */
export interface CellInitOptions {
  /** The number of buckets that tenants are hashed to, at most 4,096. It can never change. Default 256. */
  readonly buckets?: number | undefined;
}

const INIT: Names<CellInitOptions> = { buckets: true };
const MOVE: Names<MoveOptions> = { signal: true, onProgress: true };
const STANDBY_POLL_MS = 500;

/** Declares cells and moves tenants between them. Create it with {@link cellControl}. */
export class CellControl {
  static {
    checkCalls(
      CellControl,
      boundary<CellControl>('control', {
        init: rejects(ANY, INIT),
        add: rejects(ANY, DECLARATION),
        remove: rejects(ANY),
        status: rejects(),
        metrics: rejects(),
        locate: rejects(ANY),
        move: rejects(ANY, ANY, MOVE),
        drain: rejects(ANY, MOVE),
        rebalance: rejects(MOVE),
        resume: rejects(MOVE),
        standby: rejects(MOVE),
      }),
    );
  }

  readonly #shared: AnyCoordinator;
  readonly #store: LayoutStore;
  readonly #settings: MoverSettings;

  /** @internal */
  constructor(shared: AnyCoordinator, store: LayoutStore, settings: MoverSettings) {
    this.#shared = shared;
    this.#store = store;
    this.#settings = settings;
  }

  /**
   * Creates the routing table, and the ownership table in each cell's database. If the routing table exists and has
   * these cells, it changes nothing and returns false.
   */
  async init(cells: Readonly<Record<string, CellDeclaration>>, options: CellInitOptions = {}): Promise<boolean> {
    const { buckets = 256 } = options;
    if (!Number.isInteger(buckets) || buckets < 1 || buckets > BUCKETS_MAX)
      throw invalid(`buckets must be a whole number from 1 to ${BUCKETS_MAX}, not ${shown(buckets)}`);
    // Sorted, so that a retry after a crash computes the same table.
    const names = Object.keys(cells ?? {}).sort();
    if (names.length < 1 || names.length > CELLS_MAX) throw invalid(`init() needs 1 to ${CELLS_MAX} cells`);
    const declared = names.map((name) => declaredCell(name, cells[name]!));
    const stores = names.map((name) => this.#settings.storeOf(name));
    await this.#shared.prepare();
    if ((await this.#store.bytes()) === undefined) {
      const table = firstTable(declared, buckets);
      for (const [at, name] of names.entries()) await seedCell(stores[at]!, name, table);
      const migration = { table: table.data, lastMove: 0, moves: [] };
      if (await this.#store.create({ cells: declared, migration, mover: '' })) return true;
    }
    const layout = await this.#store.load();
    const unknown = names.find((name) => !layout.cells.some((cell) => cell.name === name));
    if (unknown !== undefined) throw invalid(`the cell table exists already, without cell ${unknown}: add that cell`);
    const { length } = layout.migration.table.buckets;
    if (options.buckets !== undefined && buckets !== length)
      throw invalid(`the cell table exists already, with ${length} buckets, and that number cannot change`);
    return false;
  }

  /** Adds an empty cell, or replaces the declaration of an existing one and ends its drain. No tenant moves. */
  async add(name: string, declaration: CellDeclaration): Promise<void> {
    const cell = declaredCell(name, declaration);
    const { cells, migration } = await this.#store.load();
    if (!cells.some((each) => each.name === name)) {
      if (cells.length >= CELLS_MAX) throw invalid(`there can be at most ${CELLS_MAX} cells`);
      await seedCell(this.#settings.storeOf(name), name, CellTable.restore(migration.table));
    }
    await this.#store.update((layout) => ({
      ...layout,
      cells: [...layout.cells.filter((each) => each.name !== name), cell].sort((a, b) => (a.name < b.name ? -1 : 1)),
    }));
  }

  /** Removes a cell that has been drained. */
  async remove(name: string): Promise<void> {
    await this.#store.update((layout) => {
      cellNamed(layout, name);
      const { table, moves } = layout.migration;
      if (CellTable.restore(table).cells.has(name) || moves.some(({ from, to }) => from === name || to === name))
        throw invalid(`cell ${name} still has tenants or unfinished moves: drain it first`);
      return { ...layout, cells: layout.cells.filter((cell) => cell.name !== name) };
    });
  }

  /** Returns the cells, the pinned tenants and the unfinished moves. */
  status(): Promise<CellSetStatus> {
    return statusOf(this.#shared, this.#store);
  }

  /** Returns the status in Prometheus's text format. */
  async metrics(): Promise<string> {
    return statusMetrics(await this.status());
  }

  /** Returns the name of the cell that owns a tenant. */
  async locate(tenant: string): Promise<string> {
    const key = checkTenant(tenant);
    return CellTable.restore((await this.#store.load()).migration.table).homeOf(key).cell;
  }

  /**
   * Moves a tenant to another cell while it is being served. Like `drain` and `rebalance`, it waits for any other
   * mover,
   * and first finishes the moves of one that crashed. Resolves with every move that it finished.
   *
   * Rejects with a `CellMoveError` if the move was rolled back or could not be finished.
   */
  async move(tenant: string, to: string, options: MoveOptions = {}): Promise<readonly CellMoveResult[]> {
    const key = checkTenant(tenant);
    const mover = this.#mover(options);
    // Report a bad argument now, instead of after waiting for another mover.
    planMove(await this.#store.load(), key, to);
    return mover.run((layout) => planMove(layout, key, to));
  }

  /** Moves all tenants out of a cell, bucket by bucket. Call it again to continue after an interruption. */
  async drain(cell: string, options: MoveOptions = {}): Promise<readonly CellMoveResult[]> {
    const mover = this.#mover(options);
    this.#settings.hooks('buckets');
    await this.#store.update((layout) => startDrain(layout, cell));
    return mover.run((layout) => planDrain(layout, cell));
  }

  /** Moves buckets until each cell has its share, for example after `add`. Pinned tenants stay where they are. */
  async rebalance(options: MoveOptions = {}): Promise<readonly CellMoveResult[]> {
    const mover = this.#mover(options);
    this.#settings.hooks('buckets');
    await this.#store.load();
    return mover.run(planRebalance);
  }

  /** Finishes the moves that a crashed mover has left. */
  async resume(options: MoveOptions = {}): Promise<readonly CellMoveResult[]> {
    const mover = this.#mover(options);
    return (await this.#store.load()).migration.moves.length === 0 ? [] : mover.run(() => []);
  }

  /**
   * Resumes interrupted moves until `signal` aborts or the coordinator closes. Run it in a long-lived process, so that
   * a
   * tenant does not stay paused when a mover crashes. Failures become `QUORATE_CELLS` warnings.
   */
  async standby(options: MoveOptions = {}): Promise<void> {
    this.#settings.hooks('tenants');
    const { env, shutdown, warnings } = this.#shared.context;
    const isStopped = (): boolean => shutdown.closing.aborted || options.signal?.aborted === true;
    let lastFailure = '';
    while (!isStopped()) {
      try {
        await this.resume(options);
        lastFailure = '';
      } catch (error) {
        const failure = `cannot resume moves between cells: ${(error as Error).message}`;
        if (failure !== lastFailure && !isStopped()) warnings.emit('QUORATE_CELLS', failure);
        lastFailure = failure;
      }
      await sleepUnlessAborted(env, STANDBY_POLL_MS, options.signal, shutdown.closing);
    }
  }

  #mover(options: MoveOptions): Mover {
    this.#settings.hooks('tenants');
    return new Mover(this.#shared, this.#store, this.#settings, options);
  }
}

function startDrain(layout: Layout, name: string): Layout {
  const drained = cellNamed(layout, name);
  const cells = layout.cells.map((cell) => (cell === drained ? { ...cell, isDraining: true } : cell));
  // Throws if there is nowhere to go, before the cell is marked.
  planDrain(layout, name);
  return { ...layout, cells };
}

/**
 * Opens the control plane of a set of cells, whose routing table is stored through `shared`.
 *
 * @example
 * const control = cellControl(shared, { stores: { a: postgresCellStore(poolA), b: postgresCellStore(poolB) }, hooks });
 * await control.init({ a: { addresses: ['10.0.1.1:3000'] }, b: { service: 'shop-b' } });
 * await control.move('acme', 'b');
 */
export function cellControl<Tx>(shared: AnyCoordinator, options: CellControlOptions<Tx> = {}): CellControl {
  attach(shared, 'cellControl()');
  const settings = moverSettings(options);
  return new CellControl(shared, new LayoutStore(shared, options.name ?? DEFAULT_SET), settings);
}
