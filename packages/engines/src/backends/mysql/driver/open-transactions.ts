import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { has, hasOnlyOne } from '../../sql/pool.ts';
import { insideTransaction } from '../../sql/single-connection.ts';
import type { MysqlClient, Query } from '../client.ts';
import { isWrite } from './guarded-write.ts';
import { IN_TRANSACTION } from './in-transaction.ts';

const MESSAGE =
  'MySQL: a connection was returned to the pool inside a transaction, or with autocommit off, so this write may be rolled back: commit or roll back before release()';

const isInTransaction = ({ serverStatus = 0 }: { readonly serverStatus?: number | undefined }): boolean =>
  (serverStatus & IN_TRANSACTION) !== 0;

/** Refuses writes while the application has a transaction open on the coordinator's only connection. */
function onSingleConnection(client: MysqlClient, query: Query): Query {
  const connection = Object(client).connection ?? client;
  return async (sql, values) => {
    if (!isWrite(sql)) return query(sql, values);
    // The connection's flags are stale after an error that has ended the transaction.
    if (isInTransaction(connection) && isInTransaction(await query('do 1'))) throw insideTransaction('MySQL');
    const result = await query(sql, values);
    if (isInTransaction(result)) throw insideTransaction('MySQL', 'unknown');
    return result;
  };
}

/**
 * Wraps `query` to reject if a response shows that its connection has a transaction open. The driver does not tell that
 * in advance. A pool of one is exempt, because test suites deliberately leave a transaction open on it.
 */
export function outsideTransactions(pool: MysqlClient, query: Query): Query {
  if (!has(pool, 'getConnection')) return onSingleConnection(pool, query);
  if (hasOnlyOne(pool)) return query;
  return async (sql, values) => {
    const result = await query(sql, values);
    if (!isInTransaction(result)) return result;
    throw new EngineError('unavailable', MESSAGE, { outcome: 'unknown' });
  };
}
