/** Keys that hold named bytes: what a gateway makes the values of its own protocol of. */
import { dotsOf, latestFirst, listOf, type Page } from '@quorate/patterns/crdt';
import { cellsType, cellType, mergeAll, type States } from '../records/kinds.ts';
import type { CopyPlace } from '../replication/replicator.ts';
import type { StoreHost } from '../store-host.ts';
import { Store } from './store.ts';
import type { StoreOptions, WriteOptions } from './store-options.ts';

/** What one writer keeps under a name with `setOwn`. */
export interface CellShare {
  readonly actor: string;
  /** The same until it is removed, and then never again. */
  readonly since: number;
  /** Grows each time that it is written. */
  readonly count: number;
  readonly bytes: Uint8Array;
}

/** A share needs no time, and has the counter of its first write in its place. One from an earlier build has a time there, and begins anew with each write. */
const sinceOf = ({ counter, value }: { readonly counter: number; readonly value: { readonly atMs: number } }): number =>
  Math.min(value.atMs, counter);

/** What a key holds at one instant. */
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

  /** Their names, in no order that means anything. */
  get names(): string[] {
    return cellsType.keys(this.#state);
  }

  /** Some of their names: see `PersistentMap.page`. */
  page(place: number, count: number): Page<string> {
    return this.#state.store.entries.page(place, count);
  }

  /** How many there are. O(1). */
  get size(): number {
    return this.#state.store.entries.size;
  }

  /** Whether these are the same cells, and not only equal ones. O(1). */
  is(other: Cells): boolean {
    return this.#state === other.#state;
  }

  has(name: string): boolean {
    return cellsType.get(this.#state, name) !== undefined;
  }

  /** What was written under a name by those who did not know of each other's, the latest first. */
  all(name: string): Uint8Array[] {
    const found = cellsType.get(this.#state, name);
    return found === undefined ? [] : latestFirst(cellType.value(found));
  }

  get(name: string): Uint8Array | undefined {
    return this.all(name)[0];
  }

  /** Who has written what `all` gives, and when; in no order. */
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

  /** What they would be after a change that no store hears of. */
  changed(make: (edit: CellEdit) => void): Cells {
    const edit = new CellEdit(this.#state, '', 0);
    make(edit);
    return edit.cells;
  }
}

/** About what its delta takes in memory. */
const CHANGE_BYTES = 256;

/** Several changes of one key that others see at once. */
export class CellEdit {
  readonly actor: string;
  /** Of the names and values that `set` has got, and what each change takes besides. */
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

  /** With the changes so far. */
  get cells(): Cells {
    return new Cells(this.#state);
  }

  /** Made of deltas alone, unless all was cleared: with a whole state among them, to merge it would take a look at every name. */
  get delta(): States['cells'] {
    return this.#isCleared ? this.#state : mergeAll(cellsType, this.#deltas);
  }

  /** What was there, with the changes so far. */
  get merged(): States['cells'] {
    return this.#state;
  }

  set(name: string, bytes: Uint8Array): void {
    this.writtenBytes += name.length + bytes.length;
    const cell = { atMs: this.#atMs, value: bytes };
    this.#add(cellsType.update(this.#state, name, (held) => cellType.set(held, cell, this.actor)));
  }

  /** Replaces only what this process has written there, and leaves others' beside it: for what is to be added up. `make` gets what it was. */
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

  /** Also where a write is still held that had been replaced here: the change that did so may reach that process later. */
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
  /** Of the cells that may have changed; undefined when that can be any. */
  readonly names: readonly string[] | undefined;
}

export class CellStore extends Store<'cells'> {
  /** Applications that share the data of nodes do not stand in for them. */
  protected override readonly copyPlace: CopyPlace = 'on disks';
  readonly #times: StoreHost['times'];
  readonly #writers: StoreHost['writers'];

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'cells', options);
    this.#times = host.times;
    this.#writers = host.writers;
  }

  /** Whether this run of this process writes under that name. */
  isOwn(actor: string): boolean {
    return this.#writers.has(actor);
  }

  /** The edits that `write` makes before it returns are all earlier, or all later, than one that is made elsewhere meanwhile. */
  atOneTime(write: () => void): void {
    this.#times.atOneTime(write);
  }

  read(key: string): Cells {
    return new Cells(this.state(key));
  }

  /** The same for a client: counts as a read of that key. */
  get(key: string): Cells {
    this.note('read', key);
    return this.read(key);
  }

  /** Calls `listener` with each key that changes, by whichever process. */
  onChange(listener: (key: string, change: CellChange) => void): Disposable {
    return this.listen((key, before, { store }) => {
      listener(key, {
        before: new Cells(before),
        get names() {
          return store.part ? store.entries.keys() : undefined;
        },
      });
    });
  }

  /** In no order that means anything. */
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

  /** How many keys hold something. O(1). */
  get size(): number {
    return this.heldCount;
  }

  /** About `count` of their names from a place on: 0, or `next` of the page before, of whichever process. A key that is there all the while is on one of the pages. */
  page(place: number, count: number): Page<string> {
    return this.heldPage(place, count);
  }

  /** Here it counts at once; resolves like every write. */
  async edit(key: string, make: (edit: CellEdit) => void, options?: WriteOptions): Promise<void> {
    await this.change(key, options, (state, actor) => {
      const edit = new CellEdit(state, actor, this.timeOf(options));
      make(edit);
      return { change: edit.delta, merged: edit.merged };
    });
  }
}
