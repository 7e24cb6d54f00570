import { invalid } from '@quorate/engines/internal';
import type { CellStore, OwnershipRow } from './cell-store.ts';

/** A transaction of a {@link MemoryCellStore}. It only holds locks, and has no data to roll back. */
export interface MemoryCellTransaction {
  /** Resolves when the transaction ends. */
  readonly ended: Promise<void>;
}

/** An ownership table in memory, for tests and simulations. */
export interface MemoryCellStore extends CellStore<MemoryCellTransaction> {
  /** Runs `work`, and holds the locks of its guards until it settles. */
  transaction<T>(work: (tx: MemoryCellTransaction) => T | Promise<T>): Promise<T>;
}

interface Slot {
  row: OwnershipRow;
  readonly readers: Set<MemoryCellTransaction>;
  /** The last of the queued writes. */
  writing: Promise<unknown> | undefined;
}

/** Creates an ownership table in memory, with the locking behaviour of the SQL stores. */
export function memoryCellStore(): MemoryCellStore {
  const slots: Slot[] = [];
  return {
    async transaction(work) {
      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      try {
        return await work({ ended });
      } finally {
        end();
      }
    },
    async create(values) {
      for (const [bucket, value] of values.entries())
        slots[bucket] ??= { row: { revision: 1, value }, readers: new Set(), writing: undefined };
    },
    list: async () => slots.map(({ row }) => row.value),
    read: async (bucket) => slots[bucket]?.row,
    async readLocked(tx, bucket) {
      if (!(tx?.ended instanceof Promise)) throw invalid('tx must come from transaction() of the store');
      const slot = slots[bucket];
      if (slot === undefined || slot.readers.has(tx)) return slot?.row;
      while (slot.writing !== undefined) await slot.writing;
      slot.readers.add(tx);
      void tx.ended.then(() => slot.readers.delete(tx));
      return slot.row;
    },
    async write(bucket, value, ifRevision) {
      const slot = slots[bucket];
      if (slot === undefined) return false;
      const writing = Promise.all([slot.writing, ...[...slot.readers].map(({ ended }) => ended)]).then(() => {
        if (slot.writing === writing) slot.writing = undefined;
        if (slot.row.revision !== ifRevision) return false;
        slot.row = { revision: ifRevision + 1, value };
        return true;
      });
      slot.writing = writing;
      return writing;
    },
  };
}
