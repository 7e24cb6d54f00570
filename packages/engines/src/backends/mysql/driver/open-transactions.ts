import { has, hasOnlyOne } from '../../sql/pool.ts';
import type { MysqlClient, Query } from '../client.ts';
import { IN_TRANSACTION } from './in-transaction.ts';

const warned = new WeakSet<object>();

/** `query`, with a warning for the first answer that shows an open transaction in a pool. Tests leave a transaction open on purpose, on a pool of one. */
export function warningOfOpenTransactions(client: MysqlClient, query: Query): Query {
  if (!has(client, 'getConnection') || hasOnlyOne(client)) return query;
  return async (sql, values) => {
    const result = await query(sql, values);
    if (((result.serverStatus ?? 0) & IN_TRANSACTION) === 0 || warned.has(client)) return result;
    warned.add(client);
    process.emitWarning(
      'a connection was returned to the pool inside a transaction, or with autocommit off: locks and other writes on it may be rolled back later, and its earlier writes may be committed. Roll back before release()',
      { code: 'QUORATE_POOL' },
    );
    return result;
  };
}
