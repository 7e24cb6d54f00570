import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { creatingSteps, type Migration } from '../../sql/migrations.ts';
import type { Query, Row } from '../client.ts';
import { ALL } from '../expressions.ts';
import { quoteIdentifier } from '../schema.ts';

const OURS = 'where table_schema = ifnull(?, database()) and table_name in (?)';
const NON_TRANSACTIONAL = /^(?:MyISAM|Aria|MEMORY)$/i;

/**
 * Returns the unqualified names of the migrations' tables that exist and are visible to this user.
 *
 * Rejects if a table has lost its primary key, storage engine or `auto_increment`, as a copy made with
 * `create table … select` does. Two processes could then hold one lock.
 */
export async function existingTables(
  query: Query,
  database: string | undefined,
  migrations: readonly Migration[],
): Promise<ReadonlySet<string>> {
  const steps = creatingSteps(migrations);
  const select = async (sql: string): Promise<readonly Row[]> =>
    (await query(`${sql} ${ALL}`, [database ?? null, steps.map(({ creates }) => creates)])).rows;
  const found = await select(`select table_name as name, engine as kind from information_schema.tables ${OURS}`);
  const keys = await select(`select table_name as name, column_name as col from information_schema.columns ${OURS}
  and column_key in ('PRI', 'UNI') and (column_name <> 'seq' or extra like '%auto_increment%')`);
  // The key must be on the expected column, because MySQL can generate an invisible primary key.
  const hasKey = (table: string): boolean => {
    const keyColumn = steps.find(({ creates }) => creates === table)?.keyColumn;
    return keys.some(({ name, col }) => String(name) === table && String(col) === keyColumn);
  };
  // A view has neither a storage engine nor a key.
  const damaged = found.filter(
    ({ name, kind }) => kind && (NON_TRANSACTIONAL.test(String(kind)) || !hasKey(String(name))),
  );
  if (damaged.length > 0)
    throw new EngineError(
      'not-prepared',
      `MySQL: ${damaged.map(({ name }) => name).join(', ')} must have the primary key, storage engine and auto_increment defined in shared.migration: recreate the tables from that SQL and copy the rows`,
    );
  return new Set(found.map(({ name }) => String(name)));
}

/** Names the privileges on the migrations' tables that this user lacks. */
export async function deniedPrivileges(
  query: Query,
  database: string | undefined,
  migrations: readonly Migration[],
): Promise<string[]> {
  const names = creatingSteps(migrations).flatMap(({ creates }) => (creates === 'quorate_migration' ? [] : creates));
  const { rows } = await query(
    `select distinct table_name as name, privileges as granted from information_schema.columns ${OURS} ${ALL}`,
    [database ?? null, names],
  );
  const denied = rows.flatMap(({ name, granted }) => {
    const lacking = ['select', 'insert', 'update'].filter((each) => !String(granted).includes(each));
    return lacking.length === 0 ? [] : `privilege ${lacking.join(', ')} on ${name}`;
  });
  // No view of the catalog shows this privilege together with those that come from roles.
  const mayDelete = (tables: readonly string[]): Promise<boolean> => {
    const list = tables.map((name) => (database === undefined ? name : `${quoteIdentifier(database)}.${name}`));
    return query(`explain delete ${list} from ${list} where false`).then(
      () => true,
      (error: unknown) => Object(error).reason !== 'permission-denied',
    );
  };
  if (!(await mayDelete(names)))
    for (const name of names) if (!(await mayDelete([name]))) denied.push(`privilege delete on ${name}`);
  return [...new Set(denied)];
}
