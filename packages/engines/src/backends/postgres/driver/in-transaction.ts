/** Runs statements that must be part of the application's transaction. Outside one, their writes would be committed. */
import type { Warnings } from '../../../runtime/warnings.ts';
import { has } from '../../sql/pool.ts';
import { isControl } from '../../sql/transaction-scope.ts';
import { isPool, type PostgresClient, type Query, queryOf } from '../client.ts';
import { notInTransaction } from '../errors.ts';
import { refuseVersion3 } from './unsafe-clients.ts';

/** Returns the query function for a transaction of the application. */
export type QueryWithin = (tx: PostgresClient) => Query;

/** Reports whether a transaction was already open. It works only as a simple query, which is a single message. */
export const IS_WITHIN = 'select now() <> statement_timestamp() as within';

/** The transaction status in the server's last response. postgres.js and older versions of `pg` do not expose it. */
const statusOf = (tx: PostgresClient): unknown => (tx as { getTransactionStatus?(): unknown }).getTransactionStatus?.();
const isOutside = (tx: PostgresClient): boolean => statusOf(tx) === 'I';

type Queued = { readonly text?: unknown } | null | undefined;

/** Whether `pg` has a commit or rollback in flight or queued, so that a further statement would follow it. */
function isEnding(tx: PostgresClient): boolean {
  const { _activeQuery, _queryQueue = [] } = tx as { _activeQuery?: Queued; _queryQueue?: Queued[] };
  const control = [_activeQuery, ..._queryQueue].findLast((query) => isControl(query?.text));
  return control != null && !/^\s*(begin|start)/i.test(control.text as string);
}

/** False if the driver does not tell. */
export const isInTransaction = (client: PostgresClient): boolean => statusOf(client) === 'T';

export function queryWithin(tx: PostgresClient, warnings: Warnings): Query {
  const query = queryOf(tx, 'tx', { warnings });
  if (isPool(tx)) throw notInTransaction();
  refuseVersion3(tx);
  const isReserved = has(tx, 'unsafe') && !has(tx, 'savepoint');
  return async (text, params) => {
    // Check before the statement, because its writes could not be undone. `begin` may still be in flight.
    if (isOutside(tx)) await query('select 1');
    if (isOutside(tx) || (isReserved && (await query(IS_WITHIN))[0]?.['within'] === false)) throw notInTransaction();
    if (isEnding(tx)) throw notInTransaction();
    const rows = await query(text, params);
    if (isOutside(tx)) throw notInTransaction();
    return rows;
  };
}
