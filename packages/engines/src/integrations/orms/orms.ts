/**
 * Turns an ORM's transaction into the `tx` that Quorate accepts. Each adapter describes its library by its shape, so
 * that no ORM is imported.
 */
import type { MysqlClient } from '../../backends/mysql/client.ts';
import { isControl } from '../../backends/sql/transaction-scope.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { adapt, type OrmTransaction, type Rows, rowsOf } from './adapter.ts';

interface KyselyResult {
  readonly rows: Rows;
  readonly numAffectedRows?: bigint;
  readonly insertId?: bigint;
}

/**
 * Adapts a transaction of Kysely.
 *
 * @example
 * await db.transaction().execute((t) => emails.add(email, { tx: fromKysely(t) }));
 */
export function fromKysely(transaction: {
  readonly isTransaction: boolean;
  withoutPlugins(): { executeQuery(query: never): PromiseLike<KyselyResult> };
}): OrmTransaction {
  const execute = (text: string, sql: unknown, parameters: unknown): PromiseLike<KyselyResult> => {
    // This is the value that `CompiledQuery.raw()` returns.
    const query = { kind: 'RawNode', sqlFragments: [text], parameters: [] };
    const compiled = { sql, parameters, query, queryId: { queryId: 'quorate' } };
    return transaction.withoutPlugins().executeQuery(compiled as never);
  };
  // Kysely hides its connection, but passes `sql` on to mysql2. So the options still override the pool's row format.
  const query = async (options: { sql: string; values?: unknown[] }): Promise<[unknown, unknown]> => {
    const sql = { ...options, toString: () => options.sql };
    const { rows, numAffectedRows, insertId } = await execute(options.sql, sql, options.values ?? []);
    return [numAffectedRows === undefined ? rows : { affectedRows: Number(numAffectedRows), insertId }, []];
  };
  return adapt(
    transaction,
    transaction?.isTransaction === true,
    'fromKysely() needs the argument of the callback of transaction().execute()',
    () => ({
      send: (text, values) => execute(text, text, values).then(rowsOf),
      mysqlConnection: () => ({ query }) as unknown as MysqlClient,
    }),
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
  readonly client: { acquireConnection(): PromiseLike<unknown> };
  isCompleted(): boolean;
  raw(text: string): { options(options: { values: unknown[] }): PromiseLike<unknown> };
}): OrmTransaction {
  const expected = 'fromKnex() needs a transaction from knex.transaction()';
  return adapt(transaction, transaction?.isTransaction === true, expected, () => {
    const client = Object.create(transaction.client, { postProcessResponse: { value: (result: unknown) => result } });
    // Knex would take a question mark for a parameter of its own. It passes the options on to the driver.
    const raw = (text: string) => Object.assign(transaction.raw(text.replaceAll('?', '\\?')), { client });
    return {
      send: (text, values) => raw(text).options({ values }).then(rowsOf),
      mysqlConnection: () => transaction.client.acquireConnection() as PromiseLike<MysqlClient>,
      hasEnded: () => transaction.isCompleted(),
    };
  });
}

interface TypeOrmRunner {
  readonly isTransactionActive: boolean;
  connect(): PromiseLike<unknown>;
  query(text: string, values: unknown[], useStructuredResult: true): PromiseLike<{ readonly records: Rows }>;
}

/**
 * Adapts the entity manager of a TypeORM transaction. With a `QueryRunner`, pass its `manager`.
 *
 * @example
 * await source.transaction((manager) => emails.add(email, { tx: fromTypeOrm(manager) }));
 */
export function fromTypeOrm(manager: { readonly queryRunner?: TypeOrmRunner | undefined }): OrmTransaction {
  const runner = manager?.queryRunner;
  const expected = 'fromTypeOrm() needs the entity manager of an open transaction';
  if (runner?.isTransactionActive !== true) throw invalid(expected);
  const transactions = stateOf(runner, fromTypeOrm, () => transactionsOf(runner));
  const transaction = transactions.current;
  return adapt(transaction, true, expected, () => ({
    send: async (text, values) => (await runner.query(text, values, true)).records,
    mysqlConnection: () => runner.connect() as PromiseLike<MysqlClient>,
    hasEnded: () => transactions.current !== transaction || !runner.isTransactionActive,
    probes: 'first',
  }));
}

/** Tells a query runner's transactions apart. Its own flag stays set while the commit or rollback is in flight. */
function transactionsOf(runner: TypeOrmRunner): { readonly current: object } {
  const transactions = { current: {} };
  const query = runner.query.bind(runner);
  runner.query = (...parameters) => {
    if (isControl(parameters[0])) transactions.current = {};
    return query(...parameters);
  };
  return transactions;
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
): OrmTransaction {
  if (typeof sequelize?.query !== 'function')
    throw invalid('fromSequelize() needs the Sequelize instance as its second argument');
  return adapt(
    transaction,
    typeof transaction?.afterCommit === 'function',
    'fromSequelize() needs a transaction from sequelize.transaction()',
    () => ({
      send(text, bind) {
        const options = { bind, transaction, raw: true, nest: false, plain: false, type: 'SELECT' };
        return sequelize.query(text, options as never).then(rowsOf);
      },
      mysqlConnection: () => Object(transaction).connection,
      hasEnded: () => Object(transaction).finished !== undefined,
    }),
  );
}
