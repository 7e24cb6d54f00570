import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { has, hasOnlyOne } from '../../sql/pool.ts';
import type { MysqlClient, Query } from '../client.ts';
import { IN_TRANSACTION } from './in-transaction.ts';

const MESSAGE =
  'MySQL: a connection was returned to the pool inside a transaction, or with autocommit off, so this write may be rolled back: commit or roll back before release()';

/**
 * Wraps `query` to reject if a response shows that its connection has a transaction open. The driver does not tell that
 * in advance. A pool of one is exempt, because test suites deliberately leave a transaction open on it.
 */
export function outsideTransactions(pool: MysqlClient, query: Query): Query {
  if (!has(pool, 'getConnection') || hasOnlyOne(pool)) return query;
  return async (sql, values) => {
    const result = await query(sql, values);
    if (((result.serverStatus ?? 0) & IN_TRANSACTION) === 0) return result;
    throw new EngineError('unavailable', MESSAGE, { outcome: 'unknown' });
  };
}
