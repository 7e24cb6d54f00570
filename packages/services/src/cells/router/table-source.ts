/**
 * Follows the cell table in the control plane. No request ever waits for the control plane: while that is unreachable,
 * the router keeps its last table, and a new router starts from the one on disk.
 */
import { EngineError } from '@quorate/engines';
import { messageOf, sleepUnlessAborted } from '@quorate/engines/internal';
import { CellRouter, CellTable } from '@quorate/patterns/cells';
import { ADDRESSES_MAX, type DeclaredCell, decodeLayout, encodeLayout, type Layout } from '../control/layout.ts';
import type { AnyCoordinator, LayoutStore } from '../control/layout-store.ts';
import type { TableFile } from './table-file.ts';

/** Refusals ask for a newer table, but at most this often. */
const REFRESH_MIN_MS = 100;

export interface Routing {
  readonly kernel: CellRouter;
  readonly cells: ReadonlyMap<string, DeclaredCell>;
  /** The service of each cell that was declared with one, also if the table comes from the file. */
  readonly services: ReadonlyMap<string, string>;
}

export interface TableSourceOptions {
  readonly pollMs: number;
  readonly file: TableFile | undefined;
  /** Returns the addresses of a service. Rejects until the registry has answered once. */
  readonly addressesOf?: (service: string) => Promise<readonly string[]>;
}

const withoutService = (cell: DeclaredCell): DeclaredCell =>
  cell.addresses === undefined ? cell : { ...cell, service: undefined };

export class TableSource {
  /** Called after `routing` has changed. */
  onChange: () => void = () => {};
  readonly #shared: AnyCoordinator;
  readonly #store: LayoutStore;
  readonly #options: TableSourceOptions;
  readonly #closed = new AbortController();
  #hint = new AbortController();
  #routing: Routing | undefined;
  #stored: { readonly bytes: Uint8Array; readonly layout: Layout } | undefined;
  /** The part of the layout that routers use, which stays the same during most steps of a move. */
  #identity = '';
  /** What the file should contain. */
  #used: Uint8Array = new Uint8Array();
  #saved: Uint8Array | undefined;
  #isReachable = true;

  private constructor(shared: AnyCoordinator, store: LayoutStore, options: TableSourceOptions) {
    this.#shared = shared;
    this.#store = store;
    this.#options = options;
  }

  /** Rejects if neither the control plane nor the file has a table. */
  static async open(shared: AnyCoordinator, store: LayoutStore, options: TableSourceOptions): Promise<TableSource> {
    const source = new TableSource(shared, store, options);
    await source.#fetch().catch((error: unknown) => source.#startFromFile(error));
    // A path that cannot be written should fail now, and not be discovered during an outage.
    await source.#save();
    void source.#follow();
    return source;
  }

  get routing(): Routing {
    return this.#routing!;
  }

  /** Whether the last attempt to read the control plane succeeded. */
  get isReachable(): boolean {
    return this.#isReachable;
  }

  /** Asks for the table to be read soon. */
  refresh(): void {
    this.#hint.abort();
  }

  close(): void {
    this.#closed.abort();
  }

  async #startFromFile(error: unknown): Promise<void> {
    const { file } = this.#options;
    const bytes = await file?.read();
    if (file === undefined || bytes === undefined) throw error;
    try {
      this.#install(decodeLayout(bytes));
    } catch (cause) {
      const message = `${messageOf(error)}; and ${file.path} is not usable: ${messageOf(cause)}`;
      throw new EngineError('unavailable', message, { outcome: 'not-applied', cause: error });
    }
    this.#saved = this.#used;
    this.#failed(error);
  }

  async #follow(): Promise<void> {
    const { env, shutdown, warnings } = this.#shared.context;
    const stops = [this.#closed.signal, shutdown.closing];
    const { pollMs } = this.#options;
    for (;;) {
      await sleepUnlessAborted(env, Math.min(REFRESH_MIN_MS, pollMs), ...stops);
      await sleepUnlessAborted(env, Math.max(pollMs - REFRESH_MIN_MS, 0), this.#hint.signal, ...stops);
      if (stops.some(({ aborted }) => aborted)) return;
      this.#hint = new AbortController();
      await this.#fetch().catch((error: unknown) => this.#failed(error));
      await this.#save().catch((error: unknown) =>
        warnings.once('QUORATE_CELLS', `cannot save the cell table: ${messageOf(error)}`),
      );
    }
  }

  async #fetch(): Promise<void> {
    const bytes = (await this.#store.bytes()) ?? this.#store.missing();
    if (this.#stored === undefined || Buffer.compare(bytes, this.#stored.bytes) !== 0)
      this.#stored = { bytes, layout: decodeLayout(bytes) };
    const { layout } = this.#stored;
    this.#install({ ...layout, cells: await Promise.all(layout.cells.map((cell) => this.#resolved(cell))) });
    this.#isReachable = true;
  }

  /** The registry shares the control plane's backend, so the file needs the addresses of a service, not its name. */
  async #resolved(cell: DeclaredCell): Promise<DeclaredCell> {
    if (cell.service === undefined) return cell;
    const addresses = (await this.#options.addressesOf?.(cell.service)) ?? [];
    return addresses.length === 0 ? cell : { ...cell, addresses: addresses.toSorted().slice(0, ADDRESSES_MAX) };
  }

  #install({ cells, migration: { table }, services: saved }: Layout): void {
    const identity = JSON.stringify([cells, table]);
    if (identity === this.#identity) return;
    this.#identity = identity;
    const migration = { table, lastMove: 0, moves: [] };
    const services = saved ?? cells.flatMap(({ name, service }) => (service ? [[name, service] as const] : []));
    this.#used = encodeLayout({ cells: cells.map(withoutService), migration, mover: '', services });
    // The dispatcher bounds a request by time, and not by its number of attempts.
    const kernel = new CellRouter(CellTable.restore(table), { sendsMax: Number.POSITIVE_INFINITY });
    this.#routing = { kernel, cells: new Map(cells.map((cell) => [cell.name, cell])), services: new Map(services) };
    this.onChange();
  }

  async #save(): Promise<void> {
    const used = this.#used;
    if (this.#saved !== used) await this.#options.file?.replace(used);
    this.#saved = used;
  }

  #failed(error: unknown): void {
    const { epoch } = this.routing.kernel.table;
    const message = `cannot read the cell table, so the router keeps using epoch ${epoch}: ${messageOf(error)}`;
    if (this.#isReachable && !this.#closed.signal.aborted) this.#shared.context.warnings.emit('QUORATE_CELLS', message);
    this.#isReachable = false;
  }
}
