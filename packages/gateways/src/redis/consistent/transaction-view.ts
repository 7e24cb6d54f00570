/**
 * An in-memory copy of one transaction's consistent keys. Commands change the copy, and `changes` is then committed to
 * the core.
 */
import type { KeyValue } from '@quorate/cluster/core';
import { Cells } from '@quorate/cluster/store';
import { bytesFromBinary } from '@quorate/patterns/base';
import { type KeyCells, Keyspace } from '../data/keyspace.ts';
import { encodeNumber } from '../data/numbers.ts';
import { EXPIRY, TYPE } from '../data/type-tags.ts';

/** A key as it was read from the core. */
export interface KeySnapshot {
  /** Undefined if the key does not exist. */
  readonly kv: KeyValue | undefined;
  /** Undefined if the key has no TTL, or if the TTL was not requested. */
  readonly remainingMs: number | undefined;
}

/**
 * A write to commit. `lease` is `held` to keep the current lease, the duration of a new lease, or undefined for no TTL.
 */
export interface Change {
  readonly key: string;
  /** Undefined deletes the key. */
  readonly text: Uint8Array | undefined;
  readonly lease: 'held' | { readonly forMs: number } | undefined;
}

/** Stands in for an expiry time that was not requested from the core. */
const UNKNOWN_EXPIRY = Number.MAX_SAFE_INTEGER;
const NO_SUBSCRIPTION: Disposable = { [Symbol.dispose]() {} };

export class TransactionView {
  readonly keyspace: Keyspace;
  readonly #nowMs: number;
  readonly #before: ReadonlyMap<string, Cells>;
  readonly #cells: Map<string, Cells>;

  constructor(snapshots: ReadonlyMap<string, KeySnapshot>, nowMs: number) {
    this.#nowMs = nowMs;
    this.#before = new Map([...snapshots].map(([key, each]) => [key, cellsOf(each, nowMs)]));
    this.#cells = new Map(this.#before);
    const store: KeyCells = {
      namesInBatches: () => [[...snapshots.keys()]],
      size: snapshots.size,
      page: () => ({ keys: [...snapshots.keys()], next: 0 }),
      read: (key) => this.#of(key),
      get: (key) => this.#of(key),
      edit: async (key, make) => void this.#cells.set(key, this.#of(key).changed(make)),
      getOnlyCell: () => undefined,
      isOwn: () => true,
      onChange: () => NO_SUBSCRIPTION,
      atOneTime: (write) => write(),
    };
    this.keyspace = new Keyspace(store, () => nowMs, { isLinearizable: true });
  }

  /** Undoes the changes of `run` if it throws. */
  async withRollback<T>(run: () => T | Promise<T>): Promise<T> {
    const before = [...this.#cells];
    try {
      return await run();
    } catch (error) {
      for (const [key, cells] of before) this.#cells.set(key, cells);
      throw error;
    }
  }

  get changes(): Change[] {
    return [...this.#before].flatMap(([key, before]) => {
      const after = this.#of(key);
      if (after.is(before)) return [];
      const { text, expiresAt } = this.keyspace.read(key);
      const isHeld = expiresAt !== undefined && after.get(EXPIRY) === before.get(EXPIRY);
      const lease = isHeld ? 'held' : expiresAt === undefined ? undefined : { forMs: expiresAt - this.#nowMs };
      return text === undefined && before.size === 0 ? [] : { key, text, lease };
    });
  }

  #of(key: string): Cells {
    const cells = this.#cells.get(key);
    if (cells === undefined) throw new Error(`'${key}' is not a key of this transaction`);
    return cells;
  }
}

function cellsOf({ kv, remainingMs }: KeySnapshot, nowMs: number): Cells {
  if (kv === undefined) return Cells.none;
  return Cells.none.changed((edit) => {
    edit.set(TYPE, bytesFromBinary('s'));
    edit.set('s', kv.value);
    if (kv.lease !== 0)
      edit.set(EXPIRY, encodeNumber(remainingMs === undefined ? UNKNOWN_EXPIRY : nowMs + remainingMs));
  });
}
