/** The other direction: an ORM runs its queries in a transaction that Quorate has begun. */
import { invalid, shown } from '../../runtime/errors/engine-error.ts';

/** What {@link toKysely} returns: a pool of `pg` or `mysql2` that has only the transaction's connection. */
export interface TransactionPool {
  // biome-ignore lint/suspicious/noExplicitAny: the connection type that the dialect declares
  connect(): Promise<any>;
  // biome-ignore lint/suspicious/noExplicitAny: the connection type that the dialect declares
  getConnection(callback: (error: null, connection: any) => void): void;
  end(callback?: (error: null) => void): Promise<void>;
  /** Empty. Kysely reads it only to open another connection, which this pool cannot. */
  readonly options: object;
}

function checkConnection(caller: string, tx: object): void {
  const { query, release } = Object(tx);
  if (typeof query !== 'function' || typeof release !== 'function')
    throw invalid(`${caller} needs the tx of a coordinator on a pool of pg or mysql2, or on PGlite, not ${shown(tx)}`);
}

/**
 * Returns the `pool` of a Kysely dialect, so that its queries run in Quorate's transaction.
 *
 * @example
 * await job.transaction((tx) => insertOrder(new Kysely({ dialect: new PostgresDialect({ pool: toKysely(tx) }) })));
 */
export function toKysely(tx: object): TransactionPool {
  checkConnection('toKysely()', tx);
  return {
    connect: async () => tx,
    getConnection: (callback) => callback(null, tx),
    end: async (callback) => callback?.(null),
    options: {},
  };
}

/**
 * Returns an entity manager whose queries run in Quorate's transaction. Its `transaction()` uses a savepoint.
 *
 * @example
 * await job.transaction((tx) => toTypeOrm(tx, source).save(order));
 */
export function toTypeOrm<Manager>(
  tx: object,
  source: { createQueryRunner(): { readonly manager: Manager } },
): Manager {
  checkConnection('toTypeOrm()', tx);
  if (typeof source?.createQueryRunner !== 'function')
    throw invalid('toTypeOrm() needs the DataSource as its second argument');
  // TypeORM expects the callback API of mysql2, whose `promise()` returns what `tx` already is.
  const connection = { query: (...parameters: unknown[]) => Object(tx).query(...parameters), promise: () => tx };
  // The runner never takes a connection from TypeORM's pool, so it needs no release.
  const inTransaction = { connect: async () => connection, isTransactionActive: true, transactionDepth: 1 };
  return Object.assign(source.createQueryRunner(), inTransaction).manager;
}
