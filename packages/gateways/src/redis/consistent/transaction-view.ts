/** The keys of one transaction as the core has them: commands change them here, and the core is told what has come of it. */
import type { KeyValue } from '@quorate/cluster/core';
import { Cells } from '@quorate/cluster/store';
import { bytesFromBinary } from '@quorate/patterns/base';
import { type KeyCells, Keyspace } from '../data/keyspace.ts';
import { encodeNumber } from '../data/numbers.ts';
import { EXPIRY, TYPE } from '../data/type-tags.ts';

/** A key, as it was read. */
export interface KeySnapshot {
  /** Undefined: there is none. */
  readonly kv: KeyValue | undefined;
  /** Undefined: never, or nobody has asked. */
  readonly remainingMs: number | undefined;
}

/** What a key shall be. `lease`: that which it has, or how long a new one lasts; undefined for one that stays. */
export interface Change {
  readonly key: string;
  /** Undefined: it goes. */
  readonly text: Uint8Array | undefined;
  readonly lease: 'held' | { readonly forMs: number } | undefined;
}

/** When a key goes that goes at some time that nobody has asked for. */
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
      names: [...snapshots.keys()],
      namesInBatches: () => [[...snapshots.keys()]],
      size: snapshots.size,
      page: () => ({ keys: [...snapshots.keys()], next: 0 }),
      read: (key) => this.#of(key),
      get: (key) => this.#of(key),
      edit: async (key, make) => void this.#cells.set(key, this.#of(key).changed(make)),
      isOwn: () => true,
      onChange: () => NO_SUBSCRIPTION,
      atOneTime: (write) => write(),
    };
    this.keyspace = new Keyspace(store, () => nowMs, { isLinearizable: true });
  }

  /** What `run` has changed is taken back when it fails. */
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
    if (cells === undefined) throw new Error(`'${key}' is no key of this transaction`);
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
