/**
 * Executes one command of the migration on a cell. The cell's processes take no part: the mover loads the bucket's row
 * from the cell's database, steps a `CellGate`, and writes the row back.
 *
 * Every write is a compare-and-set, and the gate ignores the commands of finished moves, so a mover that has been
 * replaced can do no harm. The row is also written before hooks run. That waits for the transactions of earlier hooks,
 * and makes their later guards fail.
 */
import { type EngineEnv, EngineError } from '@quorate/engines';
import { invalid, sleep, withTimeout } from '@quorate/engines/internal';
import {
  type BucketRecord,
  bucketOfUnit,
  type CellCommand,
  type CellConfirmation,
  CellGate,
  type CellTable,
  type GateEffect,
  keyOf,
} from '@quorate/patterns/cells';
import { ADMISSION_CACHE_MS } from '../cell/gatekeeper.ts';
import type { CellStore } from '../ownership/cell-store.ts';
import { encodeOwnership, type Ownership, ownershipIn, type Routes, routesOf } from '../ownership/ownership.ts';
import type { MoverSettings } from './options.ts';
import { Transfer } from './transfer.ts';

const STORE_TIMEOUT_MS = 5000;

export interface CommandContext {
  readonly env: EngineEnv;
  readonly settings: MoverSettings;
  /** The table that was durable when the command was issued. */
  readonly table: CellTable;
  readonly cell: string;
  readonly command: CellCommand;
  readonly signal: AbortSignal;
  progress(detail: string): void;
}

export async function executeCommand(context: CommandContext): Promise<CellConfirmation> {
  const { env, settings, table, cell, command, signal } = context;
  const { unit, move } = command;
  const row = await BucketRow.load(context);
  const transfer = async (): Promise<Transfer> => new Transfer({ ...context, unit, guard: await row.claim() });
  const gate = new CellGate(table.bucketCount, [[row.bucket, row.record]]);
  const effects: GateEffect[] = [];
  gate.step(command, effects);
  // A step inside the loop appends to `effects`.
  for (const effect of effects) {
    signal.throwIfAborted();
    switch (effect.kind) {
      case 'persist':
        await row.write(effect.record);
        if (isDraining(effect.record)) await sleep(env, ADMISSION_CACHE_MS + settings.graceMs, signal);
        break;
      case 'copy':
        await (await transfer()).copy(effect.from);
        gate.step({ kind: 'received', unit, move }, effects);
        break;
      case 'catch-up':
        await (await transfer()).finish(effect.from);
        gate.step({ kind: 'caught-up', unit, move }, effects);
        break;
      case 'delete':
        await (await transfer()).delete();
        break;
      case 'confirm':
        return effect.confirmation;
    }
  }
  const message = `cell ${cell} ignored the command ${command.kind} of move ${move}: its ownership table does not match the cell table`;
  throw new EngineError('refused', message);
}

const isDraining = ({ own, keys }: BucketRecord): boolean =>
  own?.kind === 'fencing' || keys.some(([, { kind }]) => kind === 'fencing');

/** One ownership row, with the revision that this command has last read or written. */
class BucketRow {
  readonly bucket: number;
  readonly #context: CommandContext;
  readonly #store: CellStore<unknown>;
  #ownership: Ownership;
  #revision: number;

  private constructor(context: CommandContext, bucket: number, ownership: Ownership, revision: number) {
    this.bucket = bucket;
    this.#context = context;
    this.#store = context.settings.storeOf(context.cell);
    this.#ownership = ownership;
    this.#revision = revision;
  }

  static async load(context: CommandContext): Promise<BucketRow> {
    const { env, settings, table, cell, command } = context;
    const bucket = bucketOfUnit(command.unit, table.bucketCount);
    const row = await withTimeout(env, STORE_TIMEOUT_MS, `cell ${cell}`, () => settings.storeOf(cell).read(bucket));
    const ownership = ownershipIn(row);
    if (ownership.cell !== cell) throw invalid(`the store of cell ${cell} is the database of cell ${ownership.cell}`);
    return new BucketRow(context, bucket, ownership, row!.revision);
  }

  get record(): BucketRecord {
    return this.#ownership.record;
  }

  async write(record: BucketRecord): Promise<void> {
    const { env, cell } = this.#context;
    const next = { ...this.#ownership, record, routes: this.#routes() };
    const write = (): Promise<boolean> => this.#store.write(this.bucket, encodeOwnership(next), this.#revision);
    if (!(await withTimeout(env, STORE_TIMEOUT_MS, `cell ${cell}`, write))) throw this.#superseded();
    this.#ownership = next;
    this.#revision += 1;
  }

  /** Fences the hooks of earlier commands, and returns the guard for the next ones. */
  async claim(): Promise<(tx: unknown) => Promise<void>> {
    await this.write(this.record);
    const claimed = this.#revision;
    return async (tx) => {
      const row = await this.#store.readLocked(tx, this.bucket);
      const [found, { cell }] = [ownershipIn(row).cell, this.#context];
      if (found !== cell) throw invalid(`guard() needs a transaction in cell ${cell}, not in cell ${found}`);
      if (row!.revision !== claimed) throw this.#superseded();
    };
  }

  #routes(): Routes {
    const { table, command } = this.#context;
    if (table.epoch < this.#ownership.routes.epoch) return this.#ownership.routes;
    const routes = routesOf(table, this.bucket);
    if (command.kind !== 'merge') return routes;
    // The table drops the pin only after this command is confirmed.
    return { ...routes, pins: routes.pins.filter(([tenant]) => tenant !== keyOf(command.unit)) };
  }

  #superseded(): EngineError {
    const message = `another attempt has changed bucket ${this.bucket} in cell ${this.#context.cell}`;
    return new EngineError('lease-lost', message);
  }
}
