import type { CellEdit, CellStore, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import type { Page } from '@quorate/patterns/crdt';
import { ConflictRepair } from '../repair/conflict-repair.ts';
import { estimateReplyBytes } from '../resp/reply.ts';
import { OrderCache } from './order-cache.ts';
import { Value } from './value.ts';
import { ValueEdit } from './value-edit.ts';

const SCAN_BATCH = 1000;

type KeyListener = (key: string, value: Value) => void;

/** What a keyspace needs of its store. */
export type KeyCells = Pick<
  CellStore,
  'names' | 'namesInBatches' | 'size' | 'page' | 'read' | 'get' | 'edit' | 'onChange' | 'atOneTime' | 'isOwn'
>;

interface KeyspaceOptions {
  /** Whether another node may have taken commands of which nothing is known here. */
  readonly isInDoubt?: () => boolean;
  readonly isLinearizable?: boolean;
  /** How many processes must have a change now. Default: what the store says. */
  readonly copies?: () => number;
}

/** The keys of one store, as commands see them. */
export class Keyspace implements Disposable {
  readonly #store: KeyCells;
  readonly #wallMs: () => number;
  readonly #copies: (() => number) | undefined;
  readonly #isInDoubt: (() => boolean) | undefined;
  /** Nobody else changes a key meanwhile: it is known who comes first. */
  readonly isLinearizable: boolean;
  /** What all edits so far have written, and the answers that were held back. */
  trackedBytes = 0;
  /** Within `atOneTime`. */
  #frozenNowMs: number | undefined;
  readonly #orderCache: OrderCache = new OrderCache();
  readonly #repair: ConflictRepair;
  readonly #listeners: Set<KeyListener> = new Set();
  readonly #subscription: Disposable;
  /** Keys of the store that were nothing when they last changed: all that is left is an expiry, or it was over. */
  readonly #hidden: Set<string> = new Set();

  constructor(
    store: KeyCells,
    wallMs: () => number,
    { isLinearizable = false, copies, isInDoubt }: KeyspaceOptions = {},
  ) {
    this.#isInDoubt = isInDoubt;
    this.#copies = copies;
    this.isLinearizable = isLinearizable;
    this.#store = store;
    this.#wallMs = wallMs;
    this.#repair = new ConflictRepair({
      store,
      nowMs: () => this.nowMs,
      valueIn: (key, cells) => this.#valueOf(key, cells),
      edit: (key, change) => this.edit(key, change),
    });
    this.#subscription = store.onChange((key, change) => {
      const cells = store.read(key);
      this.#orderCache.follow(key, change, cells);
      const value = this.#valueOf(key, cells);
      if (value.type === 'none' && cells.size > 0) this.#hidden.add(key);
      else this.#hidden.delete(key);
      this.#repair.follow(key, change, cells, value);
      for (const listener of this.#listeners) listener(key, value);
    });
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  get nowMs(): number {
    return this.#frozenNowMs ?? this.#wallMs();
  }

  read(key: string): Value {
    return this.#valueOf(key, this.#store.get(key));
  }

  /** What `change` returns, once the change is as safe as the store promises. Others see all of it at once. */
  async edit<T>(key: string, change: (edit: ValueEdit) => T): Promise<T> {
    let result: T | undefined;
    const make = (edit: CellEdit): void => {
      const before = edit.cells;
      const valueEdit = new ValueEdit(key, edit, this.#orderCache, this.nowMs);
      const mayGetOldExpiry = this.#repair.mayGetOldExpiry(key, before, edit.cells);
      const isNew = edit.cells.size === 0;
      result = change(valueEdit);
      const isRecreated = mayGetOldExpiry && (isNew || valueEdit.wasSetWithoutExpiry);
      // Not always: the cell that says so makes a write a third dearer, and a key larger.
      const mayMissExpiry = valueEdit.wasSetWithoutExpiry && this.#isInDoubt?.() === true;
      if (isRecreated || mayMissExpiry || valueEdit.hasCleared) valueEdit.outliveOldExpiry();
      this.trackedBytes += edit.writtenBytes;
    };
    await this.#store.edit(key, make, this.#copies && { copies: this.#copies() });
    return result as T;
  }

  /** For a write that finds nothing to do, as when it is said again after it has failed: 0, once enough others have answered behind that one. */
  async confirmUnchanged(key: string): Promise<0> {
    await this.#store.edit(key, () => {}, this.#copies && { copies: this.#copies() });
    return 0;
  }

  /** Counts an answer that is known now, and is given only when writes are done. */
  trackReply<T>(reply: T): T {
    this.trackedBytes += estimateReplyBytes(reply);
    return reply;
  }

  /** No key expires meanwhile. Of two commands that set the same keys at two nodes, one wins with all of them. */
  atOneTime(command: () => void): void {
    const outer = this.#frozenNowMs;
    this.#frozenNowMs = this.nowMs;
    try {
      this.#store.atOneTime(command);
    } finally {
      this.#frozenNowMs = outer;
    }
  }

  /** Calls `listener` with each key that changes, on whichever node. */
  onChange(listener: KeyListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Calls `listener` with each key that the store has now, also those that have expired. `rest`: lets others have a turn. */
  async review(listener: KeyListener, rest: () => Promise<void>): Promise<void> {
    let work = 0;
    // A plain string has no expiry and is never hidden. Skipping those saves most of the start-up time.
    for (const keys of this.#store.namesInBatches('s')) {
      for (const key of keys) {
        const cells = this.#store.read(key);
        const value = this.#valueOf(key, cells);
        if (value.type === 'none' && cells.size > 0) this.#hidden.add(key);
        listener(key, value);
      }
      work += keys.length + 1;
      if (work < SCAN_BATCH) continue;
      work = 0;
      await rest();
    }
  }

  /** It has expired, and is counted no more. */
  markExpired(key: string): void {
    if (this.#store.read(key).size > 0) this.#hidden.add(key);
  }

  /** With those that have expired a moment ago. */
  get size(): number {
    return this.#store.size - this.#hidden.size;
  }

  /** In no order that means anything. Only those that match are unpacked. */
  keysMatching(matches: (key: string) => boolean): string[] {
    return this.#store.names.filter((key) => matches(key) && this.has(key));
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

  isStored(key: string): boolean {
    return this.#store.read(key).size > 0;
  }

  has(key: string): boolean {
    return this.#valueOf(key, this.#store.read(key)).type !== 'none';
  }

  #valueOf(key: string, cells: Cells): Value {
    return new Value(key, cells, this.#orderCache, this.nowMs);
  }
}

export const toBinary = (bytes: Uint8Array): string => binaryFromBytes(bytes, 0, bytes.length);

/** Of the cluster's users and settings, which are text: what it is among bytes that clients send and get. */
export const textToBinary = (text: string): string => toBinary(new TextEncoder().encode(text));
export const textOf = (binary: string): string => new TextDecoder().decode(bytesFromBinary(binary));
