import type { CellEdit, CellStore, Cells } from '@quorate/cluster/store';
import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import type { Page } from '@quorate/patterns/crdt';
import { ConflictRepair } from '../repair/conflict-repair.ts';
import { estimateReplyBytes } from '../resp/reply.ts';
import { type Steps, WRITES_PER_SLICE } from '../work/steps.ts';
import { OrderCache } from './order-cache.ts';
import { EXPIRY, LARGE_CELLS, TYPE, typeTagOf } from './type-tags.ts';
import { Value } from './value.ts';
import { ValueEdit } from './value-edit.ts';

const SCAN_BATCH = 1000;
/** Up to this length, a loop is faster than a call into `Buffer`. */
const SHORT_BYTES = 64;

type KeyListener = (key: string, value: Value) => void;

/** The part of a `CellStore` that a keyspace uses. */
export type KeyCells = Pick<
  CellStore,
  'namesInBatches' | 'size' | 'page' | 'read' | 'get' | 'getOnlyCell' | 'edit' | 'onChange' | 'atOneTime' | 'isOwn'
>;

interface KeyspaceOptions {
  /** Whether another node may have accepted writes that have not arrived here. */
  readonly isInDoubt?: () => boolean;
  readonly isLinearizable?: boolean;
  /** How many nodes must store a write. Default: the store's setting. */
  readonly copies?: () => number;
}

/** Presents the keys of one store as Redis values. */
export class Keyspace implements Disposable {
  readonly #store: KeyCells;
  readonly #wallMs: () => number;
  readonly #copies: (() => number) | undefined;
  readonly #isInDoubt: (() => boolean) | undefined;
  /** Whether concurrent writes are excluded, which conditional commands such as `SETNX` require. */
  readonly isLinearizable: boolean;
  /** The running total of bytes written and bytes of delayed replies. Sessions use its growth for back-pressure. */
  trackedBytes = 0;
  /** The fixed current time inside `atOneTime`. */
  #frozenNowMs: number | undefined;
  readonly #orderCache: OrderCache = new OrderCache();
  readonly #repair: ConflictRepair;
  readonly #listeners: Set<KeyListener> = new Set();
  readonly #subscription: Disposable;
  /** Stored keys that clients cannot see, because they have expired or hold only metadata. */
  readonly #hidden: Set<string> = new Set();
  /** Keys with more than `LARGE_CELLS` cells. */
  readonly #large: Set<string> = new Set();
  /** Large keys whose last purge changed nothing, because the store rejects writes. */
  readonly #unpurgeable: Set<string> = new Set();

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
    // A new plain string has no expiry, is never hidden, and wakes no blocked client.
    this.#subscription = store.onChange((key, change) => {
      const cells = store.read(key);
      this.#orderCache.follow(key, change, cells);
      const value = this.#valueOf(key, cells);
      if (value.type === 'none' && cells.size > 0) this.#hidden.add(key);
      else this.#hidden.delete(key);
      if (cells.size > LARGE_CELLS) this.#large.add(key);
      else this.#large.delete(key);
      this.#unpurgeable.delete(key);
      this.#repair.follow(key, change, cells, value);
      for (const listener of this.#listeners) listener(key, value);
    }, 's');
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

  /** A fast path for a string without expiry or increments. Returns undefined if the caller must use `read`. */
  readPlainString(key: string): Uint8Array | undefined {
    const view = this.#store.getOnlyCell(key, 's');
    if (view === undefined) return undefined;
    const copy = Buffer.allocUnsafe(view.length);
    copy.set(view);
    return copy;
  }

  /** Applies `change` immediately and atomically. Resolves with its result once the write is durable. */
  async edit<T>(key: string, change: (edit: ValueEdit) => T): Promise<T> {
    let result: T | undefined;
    const make = (edit: CellEdit): void => {
      const before = edit.cells;
      const valueEdit = new ValueEdit(key, edit, this.#orderCache, this.nowMs);
      const mayGetOldExpiry = this.#repair.mayGetOldExpiry(key, before, edit.cells);
      const isNew = edit.cells.size === 0;
      result = change(valueEdit);
      const isRecreated = mayGetOldExpiry && (isNew || valueEdit.wasSetWithoutExpiry);
      // The marker is written only when needed, because it makes a write a third slower and the key larger.
      const mayMissExpiry = valueEdit.wasSetWithoutExpiry && this.#isInDoubt?.() === true;
      if (isRecreated || mayMissExpiry || valueEdit.hasCleared) valueEdit.outliveOldExpiry();
      this.trackedBytes += edit.writtenBytes;
    };
    await this.#store.edit(key, make, this.#copies && { copies: this.#copies() });
    return result as T;
  }

  /**
   * Returns 0 for a write that changes nothing, once earlier writes are replicated. The command may be a retry of a
   * write that was applied but not confirmed.
   */
  async confirmUnchanged(key: string): Promise<0> {
    await this.#store.edit(key, () => {}, this.#copies && { copies: this.#copies() });
    return 0;
  }

  /** Counts a reply that is held in memory until writes are confirmed. */
  trackReply<T>(reply: T): T {
    this.trackedBytes += estimateReplyBytes(reply);
    return reply;
  }

  /**
   * Runs `command` at one instant. No key expires during it, and all its writes win or lose together against a
   * concurrent command on another node.
   */
  atOneTime<T>(command: () => T): T {
    const outer = this.#frozenNowMs;
    this.#frozenNowMs = this.nowMs;
    try {
      let result: T | undefined;
      this.#store.atOneTime(() => {
        result = command();
      });
      return result as T;
    } finally {
      this.#frozenNowMs = outer;
    }
  }

  /** Calls `listener` for every local or replicated change, except for new plain strings from a bulk copy. */
  onChange(listener: KeyListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Calls `listener` for every stored key, including expired ones. Awaits `rest` between batches. */
  async review(listener: KeyListener, rest: () => Promise<void>): Promise<void> {
    let work = 0;
    // A plain string has no expiry and is never hidden. Skipping those saves most of the start-up time.
    for (const keys of this.#store.namesInBatches('s')) {
      for (const key of keys) {
        const cells = this.#store.read(key);
        const value = this.#valueOf(key, cells);
        if (value.type === 'none' && cells.size > 0) this.#hidden.add(key);
        if (cells.size > LARGE_CELLS) this.#large.add(key);
        listener(key, value);
      }
      work += keys.length + 1;
      if (work < SCAN_BATCH) continue;
      work = 0;
      await rest();
    }
  }

  /** Excludes an expired key from `size`. */
  markExpired(key: string): void {
    if (this.#store.read(key).size > 0) this.#hidden.add(key);
  }

  /** The number of keys. It can include keys that expired within the last second. */
  get size(): number {
    return this.#store.size - this.#hidden.size;
  }

  /** Yields all stored keys, including those that clients cannot see. Keys may change between pages. */
  *storedPages(count: number): Generator<readonly string[]> {
    let position = 0;
    do {
      const { keys, next } = this.#store.page(position, count);
      yield keys;
      position = next;
    } while (position !== 0);
  }

  /** The number of cells in a key, which is at least its number of elements. */
  cellCount(key: string): number {
    return this.#store.read(key).size;
  }

  get hasLargeValues(): boolean {
    return this.#large.size > 0;
  }

  /** The number of cells in all large keys together. */
  get largeCellCount(): number {
    return [...this.#large].reduce((sum, key) => sum + this.cellCount(key), 0);
  }

  /** Whether the key is too large to be sorted or cleared in one slice. */
  isLarge(key: string): boolean {
    return this.#large.has(key);
  }

  /** Whether the order of a key is available without sorting. */
  hasOrder(key: string): boolean {
    const cells = this.#store.read(key);
    return typeTagOf(cells) === 's' || this.#orderCache.has(key, cells);
  }

  /** Sorts a large collection in slices. */
  buildOrder(key: string): Steps<void> {
    return this.#orderCache.build(key, () => this.#store.read(key));
  }

  canPurge(key: string): boolean {
    return !this.#unpurgeable.has(key);
  }

  /** Deletes a large expired key in slices. It stops if the key becomes visible again. */
  *purge(key: string): Steps<void> {
    while (this.isStored(key) && !this.has(key)) {
      const before = this.#store.read(key);
      const written = this.purgeSlice(key);
      if (this.#store.read(key).is(before)) return void this.#unpurgeable.add(key);
      yield written;
    }
  }

  /**
   * Deletes an expired key, or one slice of it if it is large. The expiry goes last, so the rest stays hidden. Never
   * rejects, because unreachable nodes receive the change later.
   */
  purgeSlice(key: string): Promise<void> {
    const removeSlice = (edit: CellEdit): void => {
      for (const name of edit.cells.page(0, WRITES_PER_SLICE).keys)
        if (name !== EXPIRY && name !== TYPE) edit.remove(name);
    };
    // Every edit starts by clearing an expired value.
    const isPartial = this.isLarge(key) && !this.has(key);
    return (isPartial ? this.#store.edit(key, removeSlice, { copies: 1 }) : this.edit(key, () => {})).catch(() => {});
  }

  /** Returns a page of visible keys. See `CellStore.page`. */
  page(position: number, count: number): Page<string> {
    const { keys, next } = this.#store.page(position, count);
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

/** Converts bytes to a string with one character per byte, the form in which keys and names are stored. */
export const toBinary = (bytes: Uint8Array): string =>
  bytes.length <= SHORT_BYTES
    ? binaryFromBytes(bytes, 0, bytes.length)
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');

/** Encodes text, such as a user name, as UTF-8 with one character per byte. */
export const textToBinary = (text: string): string => toBinary(new TextEncoder().encode(text));
export const textOf = (binary: string): string => new TextDecoder().decode(bytesFromBinary(binary));
