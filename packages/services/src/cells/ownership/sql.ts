/** What the SQL stores share. */
import { checkKnown, invalid, type Names, shown } from '@quorate/engines/internal';
import type { OwnershipRow } from './cell-store.ts';

/** Options of `postgresCellStore()` and `mysqlCellStore()`. */
export interface SqlCellStoreOptions {
  /** The name of the ownership table, in lower case and optionally with a schema. Default `quorate_cell`. */
  readonly table?: string | undefined;
}

const OPTIONS: Names<SqlCellStoreOptions> = { table: true };

/** Returns the table's name with each part in `quote`. */
export function tableName(call: string, options: SqlCellStoreOptions, quote: string): string {
  checkKnown(call, options, OPTIONS);
  const { table = 'quorate_cell' } = options;
  if (typeof table !== 'string' || !/^(?:[a-z_][a-z\d_]{0,62}\.)?[a-z_][a-z\d_]{0,62}$/.test(table))
    throw invalid(`table must be a lower-case SQL identifier, optionally with a schema, not ${shown(table)}`);
  return table.replace(/\w+/g, (part) => quote + part + quote);
}

export function rowOf([row]: readonly Readonly<Record<string, unknown>>[]): OwnershipRow | undefined {
  return row && { revision: Number(row['revision']), value: String(row['value']) };
}

/** Outside a transaction, the lock would end with its own statement. */
export const notInTransaction = (): Error =>
  invalid('guard() needs a connection within a transaction: take one from the pool, and begin a transaction on it');
