/** A low-level store whose keys are maps from cell names to bytes. Gateways build their own value types on it. */

import { dotsOf, latestFirst, listOf, type Page } from '@quorate/patterns/crdt';
import { isOnlyCell } from '../records/entry.ts';
import { cellsType, cellType, mergeAll, type States } from '../records/kinds.ts';
import { onlyCellIn } from '../records/packed-cell.ts';
import type { CopyPlace } from '../replication/replicator.ts';
import type { StoreHost } from '../store-host.ts';
import { Store } from './store.ts';
import type { StoreOptions, WriteOptions } from './store-options.ts';

/** One actor's value of a cell, as written by `setOwn`. */
export interface CellShare {
  readonly actor: string;
  /** Identifies this share. It stays the same until the share is removed, and is never reused. */
  readonly since: number;
  /** Increases with every write of the share. */
  readonly count: number;
  readonly bytes: Uint8Array;
}

/**
 * A share needs no timestamp, so that field holds the counter of its first write. Earlier builds stored a real
 * timestamp, which makes each of their writes look like a new share.
 */
const sinceOf = ({ counter, value }: { readonly counter: number; readonly value: { readonly atMs: number } }): number =>
  Math.min(value.atMs, counter);

/** An immutable snapshot of a key's cells. */
export class Cells {
  static readonly none: Cells = new Cells(cellsType.empty);
  readonly #state: States['cells'];

  constructor(state: States['cells']) {
    this.#state = state;
  }

  /** @internal */
  get state(): States['cells'] {
    return this.#state;
  }

  /** The cell names, in no particular order. */
  get names(): string[] {
    return cellsType.keys(this.#state);
  }

  /** Returns a page of cell names. See `PersistentMap.page`. */
  page(place: number, count: number): Page<string> {
    return this.#state.store.entries.page(place, count);
  }

  /** The number of cells. O(1). */
  get size(): number {
    return this.#state.store.entries.size;
  }

  /** Whether both are the same snapshot, rather than merely equal. O(1). */
  is(other: Cells): boolean {
    return this.#state === other.#state;
  }

  has(name: string): boolean {
    return cellsType.get(this.#state, name) !== undefined;
  }

  /** Returns the concurrently written values of a cell, latest first. */
  all(name: string): Uint8Array[] {
    const found = cellsType.get(this.#state, name);
    return found === undefined ? [] : latestFirst(cellType.value(found));
  }

  get(name: string): Uint8Array | undefined {
    return this.all(name)[0];
  }

  /** Returns the actor and timestamp of each value of a cell, in no particular order. */
  writers(name: string): { readonly actor: string; readonly atMs: number }[] {
    const found = cellsType.get(this.#state, name);
    return (found === undefined ? [] : listOf(found.store)).map(({ actor, value }) => ({ actor, atMs: value.atMs }));
  }

  shares(name: string): CellShare[] {
    const found = cellsType.get(this.#state, name);
    return (found === undefined ? [] : listOf(found.store)).map((dot) => {
      return { actor: dot.actor, since: sinceOf(dot), count: dot.counter, bytes: dot.value.value };
    });
  }

  /** Returns the cells as they would be after an edit, without changing any store. */
  changed(make: (edit: CellEdit) => void): Cells {
    const edit = new CellEdit(this.#state, '', 0);
    make(edit);
    return edit.cells;
  }
}

/** The approximate memory overhead of one delta. */
const CHANGE_BYTES = 256;

/** An atomic edit of several cells of one key. */
export class CellEdit {
  readonly actor: string;
  /** The size of the names and values passed to `set`, plus a fixed overhead per change. */
  writtenBytes = 0;
  readonly #atMs: number;
  #state: States['cells'];
  #isCleared = false;
  readonly #deltas: States['cells'][] = [];

  constructor(state: States['cells'], actor: string, atMs: number) {
    this.#state = state;
    this.actor = actor;
    this.#atMs = atMs;
  }

  /** The cells, including the changes so far. */
  get cells(): Cells {
    return new Cells(this.#state);
  }

  /**
   * The delta to replicate. It is the complete state only after `clear`, because merging a complete state has to visit
   * every cell.
   */
  get delta(): States['cells'] {
    return this.#isCleared ? this.#state : mergeAll(cellsType, this.#deltas);
  }

  /** The key's state, including the changes so far. */
  get merged(): States['cells'] {
    return this.#state;
  }

  set(name: string, bytes: Uint8Array): void {
    this.writtenBytes += name.length + bytes.length;
    const cell = { atMs: this.#atMs, value: bytes };
    this.#add(cellsType.update(this.#state, name, (held) => cellType.set(held, cell, this.actor)));
  }

  /**
   * Replaces only this actor's value of a cell and keeps those of other actors, as a counter needs. `make` receives the
   * previous value.
   */
  setOwn(name: string, make: (before: Uint8Array | undefined) => Uint8Array): void {
    this.#add(
      cellsType.update(this.#state, name, ({ store, context }) => {
        const own = listOf(store).filter(({ actor }) => actor === this.actor);
        const since = own[0] === undefined ? context.last(this.actor) + 1 : sinceOf(own[0]);
        const cell = { atMs: since, value: make(own[0]?.value.value) };
        return cellType.set({ store: dotsOf(own), context }, cell, this.actor);
      }),
    );
  }

  remove(name: string): void {
    this.#add(cellsType.remove(this.#state, name));
  }

  /**
   * Removes all cells. On other replicas this also removes writes that were already overwritten here, even if the
   * overwriting change has not arrived there yet.
   */
  clear(): void {
    if (this.cells.size === 0) return;
    for (const name of this.cells.names) this.remove(name);
    this.#isCleared = true;
  }

  #add(delta: States['cells']): void {
    this.#state = cellsType.merge(this.#state, delta);
    this.#deltas.push(delta);
    this.writtenBytes += CHANGE_BYTES;
  }
}

export interface CellChange {
  readonly before: Cells;
  /** The names of the cells that may have changed, or undefined if any may have. */
  readonly names: readonly string[] | undefined;
}

/** A class, because an object literal with a getter is slow to create. */
class ObservedChange implements CellChange {
  readonly before: Cells;
  readonly #change: States['cells']['store'];

  constructor(before: States['cells'], change: States['cells']['store']) {
    this.before = new Cells(before);
    this.#change = change;
  }

  get names(): readonly string[] | undefined {
    return this.#change.part ? this.#change.entries.keys() : undefined;
  }
}

export class CellStore extends Store<'cells'> {
  /** Diskless application processes that share data with cluster nodes do not count towards the write quorum. */
  protected override readonly copyPlace: CopyPlace = 'on disks';
  readonly #times: StoreHost['times'];
  readonly #writers: StoreHost['writers'];

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'cells', options);
    this.#times = host.times;
    this.#writers = host.writers;
  }

  /** Whether the actor belongs to the current run of this process. */
  isOwn(actor: string): boolean {
    return this.#writers.has(actor);
  }

  /**
   * Gives all edits that `write` makes synchronously the same timestamp, so that they win or lose together against a
   * concurrent edit.
   */
  atOneTime(write: () => void): void {
    this.#times.atOneTime(write);
  }

  read(key: string): Cells {
    return new Cells(this.state(key));
  }

  /** Like {@link read}, but counts towards the hot-key statistics. */
  get(key: string): Cells {
    this.note('read', key);
    return this.read(key);
  }

  /**
   * A fast path of {@link get} for a cold key that consists only of the cell `name`, which must be one ASCII character.
   * Returns a view of its value that is valid until the next change, or undefined if the caller must use `get`.
   */
  getOnlyCell(key: string, name: string): Uint8Array | undefined {
    const packed = this.packed(key);
    const value = packed && onlyCellIn(packed, name);
    if (value !== undefined) this.note('read', key);
    return value;
  }

  /**
   * Calls `listener` for each local or remote change of a key. It may not be called for new keys that consist only of
   * the cell `exceptOnlyCell`, which lets a joining process store them without decoding. That name must be one ASCII
   * character.
   */
  onChange(listener: (key: string, change: CellChange) => void, exceptOnlyCell: string = ''): Disposable {
    return this.listen(
      (key, before, { store }) => listener(key, new ObservedChange(before, store)),
      (packed) => isOnlyCell(packed[0]!, exceptOnlyCell),
    );
  }

  /** The keys that have cells, in no particular order. */
  get names(): string[] {
    return this.held;
  }

  /**
   * Yields the keys in small batches, between which the store may change. Omits keys that consist only of the cell
   * `exceptOnlyCell`, without decoding them. That name must be one ASCII character.
   */
  namesInBatches(exceptOnlyCell?: string): Iterable<string[]> {
    return this.heldInBatches(exceptOnlyCell);
  }

  /** The number of keys that have cells. O(1). */
  get size(): number {
    return this.heldCount;
  }

  /**
   * Returns about `count` keys. `place` is 0, or the `next` of the previous page from any process. A key that exists
   * throughout is on one of the pages.
   */
  page(place: number, count: number): Page<string> {
    return this.heldPage(place, count);
  }

  /** Applies an edit to the local replica synchronously. Resolves when it is acknowledged, like any write. */
  async edit(key: string, make: (edit: CellEdit) => void, options?: WriteOptions): Promise<void> {
    await this.change(key, options, (state, actor) => {
      const edit = new CellEdit(state, actor, this.timeOf(options));
      make(edit);
      return { change: edit.delta, merged: edit.merged };
    });
  }
}
