import { invalid } from '@quorate/engines/internal';
import { type BucketRecord, CellGate, type CellTable } from '@quorate/patterns/cells';
import type { CellStore } from './cell-store.ts';
import { encodeOwnership, type Ownership, ownershipIn, routesOf } from './ownership.ts';

const EMPTY: BucketRecord = { over: 0, own: undefined, keys: [] };

/**
 * Fills the ownership table of a new cell. Every bucket gets a row, because only a row that exists can be locked.
 * Existing rows are never overwritten: they must agree with `table`, as they do after an interrupted attempt.
 */
export async function seedCell(store: CellStore<unknown>, cell: string, table: CellTable): Promise<void> {
  const records = new Map(CellGate.first(cell, table).records);
  const buckets = table.bucketCount;
  const rows = Array.from({ length: buckets }, (_, bucket): Ownership => {
    return { cell, buckets, record: records.get(bucket) ?? EMPTY, routes: routesOf(table, bucket) };
  });
  // Creating only the table first leaves a database that belongs to something else untouched.
  await store.create([]);
  checkExisting(await store.list(), rows);
  await store.create(rows.map(encodeOwnership));
  checkExisting(await store.list(), rows);
}

function checkExisting(values: readonly string[], expected: readonly Ownership[]): void {
  const { cell, buckets } = expected[0]!;
  for (const [bucket, value] of values.entries()) {
    const found = ownershipIn({ value });
    if (found.cell !== cell) throw invalid(`the store of cell ${cell} is the database of cell ${found.cell}`);
    const { own, keys } = found.record;
    if (found.buckets !== buckets || own?.kind !== expected[bucket]?.record.own?.kind || keys.length > 0)
      throw invalid(
        `the database of cell ${cell} was set up for another cell table: restore that table, or drop the cell's ownership table if it has no tenants`,
      );
  }
}
