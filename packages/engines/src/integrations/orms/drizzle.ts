/**
 * Drizzle has no hook for the end of a transaction, and afterwards sends queries on the released connection. So the
 * driver or the server is asked before each statement.
 */
import type { MysqlClient } from '../../backends/mysql/client.ts';
import type { PgClient } from '../../backends/postgres/client.ts';
import { queryWithin, refusesLateStatements } from '../../backends/postgres/driver/in-transaction.ts';
import { refuseVersion3 } from '../../backends/postgres/driver/unsafe-clients.ts';
import { lacksField } from '../../backends/support/drivers/driver-versions.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { adapt, type Library, type OrmTransaction, rowsOf, splitAtPlaceholders } from './adapter.ts';

/** The parts of Drizzle's `sql` that {@link fromDrizzle} uses. */
interface DrizzleSql<Sql> {
  raw(text: string): unknown;
  param(value: never): unknown;
  join(chunks: never[]): Sql;
}

/**
 * Adapts the argument of Drizzle's `transaction()` callback. Pass `sql` from `drizzle-orm` too. Call it before the
 * callback ends.
 *
 * @example
 * await db.transaction((t) => emails.add(email, { tx: fromDrizzle(t, sql) }));
 */
export function fromDrizzle<Sql>(
  transaction: { execute(query: NoInfer<Sql>): PromiseLike<unknown>; rollback(): unknown },
  sql: DrizzleSql<Sql>,
): OrmTransaction {
  if (typeof sql?.raw !== 'function') throw invalid('fromDrizzle() needs sql from drizzle-orm as its second argument');
  // Drizzle numbers the parameters itself.
  const execute: Library['send'] = (text, values) => {
    const chunks = splitAtPlaceholders(text).map((part) =>
      typeof part === 'string' ? sql.raw(part) : sql.param(values[part] as never),
    );
    return transaction.execute(sql.join(chunks as never[])).then(rowsOf);
  };
  return adapt(
    transaction,
    typeof transaction?.rollback === 'function',
    'fromDrizzle() needs the argument of the callback of transaction()',
    () => libraryOn(Object(transaction).session?.client, execute),
  );
}

function libraryOn(client: object | undefined, execute: Library['send']): Library {
  if (client === undefined) throw lacksField('Drizzle', 'session.client', 'see whether a transaction has ended');
  refuseVersion3(client);
  const library = { send: execute, mysqlConnection: () => client as MysqlClient };
  if (refusesLateStatements(client)) return library;
  if ('escapeId' in client) return { ...library, probes: 'mysql' };
  if (!('getTransactionStatus' in client)) return { ...library, probes: 'each' };
  // On the connection itself, a statement is refused even if a rollback is queued just ahead of it.
  const query = queryWithin(client as unknown as PgClient, new Warnings());
  return { ...library, send: (text, values) => query(text, values.length > 0 ? values : undefined), probes: 'each' };
}
