import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Query } from './client.ts';
import { ALL } from './expressions.ts';

const nameOf = (table: string): string => table.slice(table.lastIndexOf('quorate_'));

const OURS = 'where table_schema = ifnull(?, database()) and table_name in (?)';
const WITHOUT_TRANSACTIONS = /^(?:MyISAM|Aria|MEMORY)$/i;

/** Those of `tables` that are not there. Rejects when a copy, as by `create table … select`, has lost what keeps two from holding one lock. */
export async function missingOf(
  query: Query,
  database: string | undefined,
  tables: readonly string[],
): Promise<readonly string[]> {
  const ask = async (sql: string) => (await query(`${sql} ${ALL}`, [database ?? null, tables.map(nameOf)])).rows;
  const found = await ask(`select table_name as name, engine as kind from information_schema.tables ${OURS}`);
  // Not any: MySQL may have made one up.
  const keyless = await ask(`select table_name as name from information_schema.columns ${OURS}
group by table_name having max(column_key in ('PRI', 'UNI') and column_name in ('name', 'place', 'seq')) = 0
  or max(column_name = 'seq' and extra not like '%auto_increment%') = 1`);
  // A view has neither.
  const unfit = found.filter(
    ({ name, kind }) =>
      kind &&
      (WITHOUT_TRANSACTIONS.test(String(kind)) || keyless.some((each) => String(each['name']) === String(name))),
  );
  if (unfit.length > 0) {
    const names = unfit.map(({ name }) => name).join(', ');
    throw new EngineError(
      'not-prepared',
      `MySQL: ${names} must have the primary key, storage engine and auto_increment defined in shared.migration: recreate the tables from that SQL and copy the rows`,
    );
  }
  const names = new Set(found.map(({ name }) => String(name)));
  return tables.filter((table) => !names.has(nameOf(table)));
}
