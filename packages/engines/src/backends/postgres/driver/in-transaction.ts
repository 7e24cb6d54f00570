/** Runs statements that must be part of the application's transaction. Outside one, their writes would be committed. */
import { asUnknown } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { has } from '../../sql/pool.ts';
import { endsWithTransaction } from '../../sql/transaction-scope.ts';
import { isPool, type PostgresClient, type Query, queryOf } from '../client.ts';
import { notInTransaction } from '../errors.ts';
import { TRANSACTION_START } from '../expressions.ts';
import { checkedSender, statusOf } from './checked-sender.ts';
import { isPglite } from './pglite.ts';

/** Returns the query function for a transaction of the application. */
export type QueryWithin = (tx: PostgresClient) => Query;

/** Reports whether a transaction was already open. It works only as a simple query, which is a single message. */
export const IS_WITHIN = 'select now() <> statement_timestamp() as within';

/** False if the driver does not tell. */
export const isInTransaction = (client: PostgresClient): boolean => statusOf(client) === 'T';

/** The transactions of postgres.js and PGlite refuse statements after their end, as Quorate's own do. */
export const refusesLateStatements = (tx: object): boolean =>
  endsWithTransaction(tx) || (has(tx, 'unsafe') && has(tx, 'savepoint')) || isPglite(tx);

const refusalOutside = (status: unknown): Error | undefined => (status === 'I' ? notInTransaction() : undefined);

export function queryWithin(tx: PostgresClient, warnings: Warnings): Query {
  const query = queryOf(tx, 'tx', { warnings });
  if (isPool(tx)) throw notInTransaction();
  const isKnownOpen = refusesLateStatements(tx);
  // The status is checked before the statement, because its writes could not be undone.
  return async (text, params) => {
    if (isKnownOpen && statusOf(tx) !== 'I') return query(text, params);
    const checked = checkedSender(tx, refusalOutside);
    if (checked !== undefined) return (checked === tx ? query : queryOf(checked, 'tx', { warnings }))(text, params);
    const [row] = await query(IS_WITHIN);
    // An adapter's results have no column types, so a boolean may still be text.
    if (row?.['within'] === false || row?.['within'] === 'f') throw notInTransaction();
    const rows = await query(text, params);
    // Concurrent code has ended the transaction, perhaps just before the statement.
    if (statusOf(tx) === 'I') throw asUnknown(notInTransaction());
    return rows;
  };
}

/** Returns the start time of the open transaction, unless `tx` cannot outlive it. */
export function identifyTransaction(tx: PostgresClient, warnings: Warnings): Promise<unknown> | undefined {
  const query = queryWithin(tx, warnings);
  if (refusesLateStatements(tx)) return undefined;
  return query(`select ${TRANSACTION_START} as begun`).then(([row]) => row?.['begun']);
}
