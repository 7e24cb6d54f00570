import type { Warnings } from '../../../runtime/warnings.ts';
import { has, hasOnlyOne } from '../../sql/pool.ts';
import type { MysqlClient, Query } from '../client.ts';
import { IN_TRANSACTION } from './in-transaction.ts';

const MESSAGE =
  'a connection was returned to the pool inside a transaction, or with autocommit off: locks and other writes on it may be rolled back later, and its earlier writes may be committed. Roll back before release()';

/**
 * Wraps `query` to warn, once per pool, if a response shows that its connection has a transaction open. A pool of one
 * is exempt, because test suites deliberately leave a transaction open on it.
 */
export function watchOpenTransactions(pool: MysqlClient, query: Query, warnings: Warnings): Query {
  if (!has(pool, 'getConnection') || hasOnlyOne(pool)) return query;
  return async (sql, values) => {
    const result = await query(sql, values);
    if (((result.serverStatus ?? 0) & IN_TRANSACTION) !== 0) warnings.once('QUORATE_POOL', MESSAGE, { scope: pool });
    return result;
  };
}
