/**
 * Turns an ORM's transaction on PostgreSQL into the `tx` that Quorate accepts. Each adapter uses only the library's
 * public API, and describes it by its shape, so that no ORM is imported.
 */
import type { PgClient } from '../../backends/postgres/client.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';

type Rows = readonly unknown[];

/** postgres.js returns the rows themselves, and `pg` a result that contains them. */
const rowsOf = (result: unknown): Rows => (Array.isArray(result) ? result : (result as { rows: Rows }).rows);

/**
 * Returns the same client for every call with one transaction, because Quorate keeps state per `tx`.
 *
 * @param expected The error if `isTransaction` is false. Outside a transaction, a write would commit.
 */
function adapt(
  transaction: object,
  isTransaction: boolean,
  expected: string,
  send: (text: string, values: unknown[]) => PromiseLike<Rows>,
): PgClient {
  if (!isTransaction) throw invalid(expected);
  return stateOf(transaction, adapt, () => ({
    async query(text: string, values: unknown[] = []) {
      try {
        return { rows: [...(await send(text, values))], rowCount: null };
      } catch (error) {
        throw driverErrorOf(error);
      }
    },
  }));
}

/** Quorate classifies an error by its SQLSTATE, which each ORM keeps in a different place. */
function driverErrorOf(error: unknown): unknown {
  const { cause, original, driverError, meta } = Object(error);
  const { originalCode = meta?.code, originalMessage = meta?.message } = Object(meta?.driverAdapterError?.cause);
  if (originalCode !== undefined)
    return Object.assign(new Error(originalMessage, { cause: error }), { code: originalCode, severity: 'ERROR' });
  return original ?? driverError ?? cause ?? error;
}

/**
 * Adapts the argument of Prisma's `$transaction()` callback.
 *
 * @example
 * await prisma.$transaction((t) => emails.add(email, { tx: fromPrisma(t) }));
 */
export function fromPrisma(transaction: {
  $queryRawUnsafe(text: string, ...values: never[]): PromiseLike<unknown>;
}): PgClient {
  const { $queryRawUnsafe, $disconnect } = Object(transaction);
  return adapt(
    transaction,
    $queryRawUnsafe !== undefined && $disconnect === undefined,
    'fromPrisma() needs the argument of the callback of $transaction()',
    (text, values) => transaction.$queryRawUnsafe(text, ...(values as never[])).then(rowsOf),
  );
}

/** The parts of Drizzle's `sql` that {@link fromDrizzle} uses. */
interface DrizzleSql<Sql> {
  raw(text: string): unknown;
  param(value: never): unknown;
  join(chunks: never[]): Sql;
}

/** A quoted name or string, in which a dollar sign is text, or else a placeholder. */
const PLACEHOLDER = /"[^"]*"|'[^']*'|\$(\d+)/g;

/**
 * Adapts the argument of Drizzle's `transaction()` callback. Pass `sql` from `drizzle-orm` too.
 *
 * @example
 * await db.transaction((t) => emails.add(email, { tx: fromDrizzle(t, sql) }));
 */
export function fromDrizzle<Sql>(
  transaction: { execute(query: NoInfer<Sql>): PromiseLike<unknown>; rollback(): unknown },
  sql: DrizzleSql<Sql>,
): PgClient {
  if (typeof sql?.raw !== 'function') throw invalid('fromDrizzle() needs sql from drizzle-orm as its second argument');
  // Drizzle numbers the parameters itself.
  const chunksOf = (text: string, values: unknown[]): unknown[] => {
    const chunks: unknown[] = [];
    let end = 0;
    for (const { 0: match, 1: number, index } of text.matchAll(PLACEHOLDER)) {
      if (number === undefined) continue;
      chunks.push(sql.raw(text.slice(end, index)), sql.param(values[Number(number) - 1] as never));
      end = index + match.length;
    }
    return [...chunks, sql.raw(text.slice(end))];
  };
  return adapt(
    transaction,
    typeof transaction?.rollback === 'function',
    'fromDrizzle() needs the argument of the callback of transaction()',
    (text, values) => transaction.execute(sql.join(chunksOf(text, values) as never[])).then(rowsOf),
  );
}

/**
 * Adapts a transaction of Kysely.
 *
 * @example
 * await db.transaction().execute((t) => emails.add(email, { tx: fromKysely(t) }));
 */
export function fromKysely(transaction: {
  readonly isTransaction: boolean;
  executeQuery(query: never): PromiseLike<{ readonly rows: Rows }>;
}): PgClient {
  return adapt(
    transaction,
    transaction?.isTransaction === true,
    'fromKysely() needs the argument of the callback of transaction().execute()',
    (sql, parameters) => {
      // This is the value that `CompiledQuery.raw()` returns.
      const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
      return transaction
        .executeQuery({ sql, parameters, query, queryId: { queryId: 'quorate' } } as never)
        .then(rowsOf);
    },
  );
}

/**
 * Adapts a transaction of Knex.
 *
 * @example
 * await knex.transaction((t) => emails.add(email, { tx: fromKnex(t) }));
 */
export function fromKnex(transaction: {
  readonly isTransaction?: boolean | undefined;
  raw(text: string): { options(options: { values: unknown[] }): PromiseLike<unknown> };
}): PgClient {
  return adapt(
    transaction,
    transaction?.isTransaction === true,
    'fromKnex() needs a transaction from knex.transaction()',
    // Knex would take a question mark for a parameter of its own. It passes the options on to the driver.
    (text, values) => transaction.raw(text.replaceAll('?', '\\?')).options({ values }).then(rowsOf),
  );
}

interface TypeOrmRunner {
  readonly isTransactionActive: boolean;
  query(text: string, values: unknown[], useStructuredResult: true): PromiseLike<{ readonly records: Rows }>;
}

/**
 * Adapts the entity manager of a TypeORM transaction. With a `QueryRunner`, pass its `manager`.
 *
 * @example
 * await source.transaction((manager) => emails.add(email, { tx: fromTypeOrm(manager) }));
 */
export function fromTypeOrm(manager: { readonly queryRunner?: TypeOrmRunner | undefined }): PgClient {
  const runner = manager?.queryRunner;
  const expected = 'fromTypeOrm() needs the entity manager of an open transaction';
  return adapt(manager, runner?.isTransactionActive === true, expected, async (text, values) => {
    // A query runner outlives its transaction.
    if (!runner!.isTransactionActive) throw invalid(expected);
    return (await runner!.query(text, values, true)).records;
  });
}

/**
 * Adapts a transaction of Sequelize.
 *
 * @example
 * await sequelize.transaction((t) => emails.add(email, { tx: fromSequelize(t, sequelize) }));
 */
export function fromSequelize(
  transaction: { afterCommit(callback: never): unknown },
  sequelize: { query(text: string, options: never): PromiseLike<unknown> },
): PgClient {
  if (typeof sequelize?.query !== 'function')
    throw invalid('fromSequelize() needs the Sequelize instance as its second argument');
  return adapt(
    transaction,
    typeof transaction?.afterCommit === 'function',
    'fromSequelize() needs a transaction from sequelize.transaction()',
    (text, bind) => sequelize.query(text, { bind, transaction, raw: true, type: 'SELECT' } as never).then(rowsOf),
  );
}
