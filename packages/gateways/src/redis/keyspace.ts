import type { CellChange, CellStore, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import type { Page } from '@quorate/patterns/crdt';
import { ADDED, EXPIRY } from './letters.ts';
import { Orders } from './orders.ts';
import { Removals } from './removals.ts';
import { TAKEN, takenText } from './taken.ts';
import { ValueEdit } from './value-edit.ts';
import { Value } from './values.ts';

type KeyListener = (key: string, value: Value) => void;

/** What a keyspace needs of its store. */
export type KeyCells = Pick<CellStore, 'names' | 'size' | 'page' | 'read' | 'get' | 'edit' | 'onChange'>;

/** The keys of one store, as commands see them. */
export class Keyspace implements Disposable {
  readonly #store: KeyCells;
  readonly #wallMs: () => number;
  /** Nobody else changes a key meanwhile: it is known who comes first. */
  readonly decides: boolean;
  readonly #orders: Orders = new Orders();
  readonly #removals: Removals = new Removals();
  /** Keys whose cell `TAKEN` is about to be put right. */
  readonly #mending: Set<string> = new Set();
  readonly #listeners: Set<KeyListener> = new Set();
  readonly #listening: Disposable;
  /** Keys of the store that were nothing when they last changed: all that is left is an expiry, or it was over. */
  readonly #void: Set<string> = new Set();

  constructor(store: KeyCells, wallMs: () => number, { decides = false }: { readonly decides?: boolean } = {}) {
    this.decides = decides;
    this.#store = store;
    this.#wallMs = wallMs;
    this.#listening = store.onChange((key, change) => {
      const cells = store.read(key);
      this.#orders.follow(key, change, cells);
      const value = this.#valueOf(key, cells);
      if (value.type === 'none' && cells.size > 0) this.#void.add(key);
      else this.#void.delete(key);
      this.#follow(key, change, cells, value);
      for (const listener of this.#listeners) listener(key, value);
    });
  }

  [Symbol.dispose](): void {
    this.#listening[Symbol.dispose]();
  }

  get nowMs(): number {
    return this.#wallMs();
  }

  read(key: string): Value {
    return this.#valueOf(key, this.#store.get(key));
  }

  /** What `change` returns, once the change is as safe as the store promises. Others see all of it at once. */
  async edit<T>(key: string, change: (edit: ValueEdit) => T): Promise<T> {
    let result: T | undefined;
    await this.#store.edit(key, (edit) => {
      // Another node may be giving that count its expiry back.
      const wasCount = edit.cells.size === 0 ? this.#removals.wasCount(key) : isCount(edit.cells);
      const valueEdit = new ValueEdit(key, edit, this.#orders, this.nowMs);
      const wasDeleted = edit.cells.size === 0 && this.#removals.wasDeleted(key);
      result = change(valueEdit);
      if (wasDeleted || wasCount || valueEdit.hasCleared) valueEdit.outliveOldExpiry();
    });
    return result as T;
  }

  /** Calls `listener` with each key that changes, on whichever node. */
  onChange(listener: KeyListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Calls `listener` with each key that the store has now, also those that have expired. */
  review(listener: KeyListener): void {
    for (const key of this.#store.names) {
      const value = this.#valueOf(key, this.#store.read(key));
      if (value.type === 'none') this.#void.add(key);
      listener(key, value);
    }
  }

  /** With those that have expired a moment ago. */
  get size(): number {
    return this.#store.size - this.#void.size;
  }

  /** In no order that means anything. */
  get keys(): string[] {
    return this.#store.names.filter((key) => this.has(key));
  }

  /** Also those of which only an expiry or the like is left. */
  get stored(): string[] {
    return this.#store.names;
  }

  /** Some of them: see `CellStore.page`. */
  page(place: number, count: number): Page<string> {
    const { keys, next } = this.#store.page(place, count);
    return { keys: keys.filter((key) => this.has(key)), next };
  }

  has(key: string): boolean {
    return this.#valueOf(key, this.#store.read(key)).type !== 'none';
  }

  #follow(key: string, change: CellChange, cells: Cells, { type }: Value): void {
    const { before } = change;
    if (type === 'none' && this.#valueOf(key, before).type !== 'none') this.#removals.noteDeleted(key);
    if (type !== 'none' && before.has(EXPIRY) && !cells.has(EXPIRY)) this.#endRest(key, before, cells);
    const isUnsaid = this.#removals.follow(key, change, cells);
    const isLeftOver = type === 'none' && cells.has(TAKEN) && this.#removals.hasShares(key);
    if (!(isUnsaid || isLeftOver) || this.#mending.has(key)) return;
    this.#mending.add(key);
    // Not within the change, but before the next command. Whoever cannot be reached hears of it later.
    Promise.resolve()
      .then(() => this.#mend(key))
      .catch(() => {});
  }

  /**
   * Another node has taken a key away with its expiry, and did not know of what was written here just before: that would stay for ever. A count gets the expiry back, which also
   * ends what is added to it meanwhile: nobody gives it one, since `INCR` does not say 1. Anything else goes, if its time is over.
   */
  #endRest(key: string, before: Cells, rest: Cells): void {
    const { expiresAt } = this.#valueOf(key, before);
    if (expiresAt === undefined || !isPartOf(rest, before)) return;
    const end = async (): Promise<void> => {
      const cells = this.#store.read(key);
      if (cells.size === 0 || cells.has(EXPIRY)) return;
      if (isCount(cells)) await this.edit(key, (edit) => edit.expireAt(expiresAt));
      else if (expiresAt <= this.nowMs && isPartOf(cells, before)) await this.edit(key, (edit) => edit.clear());
    };
    Promise.resolve()
      .then(end)
      .catch(() => {});
  }

  async #mend(key: string): Promise<void> {
    this.#mending.delete(key);
    const cells = this.#store.read(key);
    // An edit begins by taking away what is nothing.
    if (!this.has(key)) return cells.size === 0 ? undefined : this.edit(key, () => {});
    const taken = this.#removals.takenOf(key, cells);
    if (taken !== undefined) await this.#store.edit(key, (edit) => edit.set(TAKEN, takenText(taken)));
  }

  #valueOf(key: string, cells: Cells): Value {
    return new Value(key, cells, this.#orders, this.nowMs);
  }
}

/** A number that was only added to. */
const isCount = (cells: Cells): boolean => cells.has(ADDED.s!) && !cells.has('s');

/** Whether nothing was written there that the other does not have. */
function isPartOf(part: Cells, whole: Cells): boolean {
  const isThere = (name: string): boolean =>
    part
      .shares(name)
      .every((own) => whole.shares(name).some(({ actor, count }) => actor === own.actor && count === own.count));
  return part.names.every((name) => name === TAKEN || isThere(name));
}

export const nameOf = (bytes: Uint8Array): string => binaryFromBytes(bytes, 0, bytes.length);

/** Of the cluster's users and settings, which are text: what it is among bytes that clients send and get. */
export const binaryOf = (text: string): string => nameOf(new TextEncoder().encode(text));
export const textOf = (binary: string): string => new TextDecoder().decode(bytesFromBinary(binary));
