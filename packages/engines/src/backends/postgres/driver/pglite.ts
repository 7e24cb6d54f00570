/**
 * PGlite, which is PostgreSQL inside the application's process. It has one session. While `transaction()` runs, it
 * holds back every other query, so it behaves like a pool with a single connection.
 */
import type { TransactionWork } from '../../../ports/transactions.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { has } from '../../sql/pool.ts';
import { scoped, TransactionScope } from '../../sql/transaction-scope.ts';
import { isInFailedTransaction, translatingErrors } from '../errors.ts';
import { asPgClient } from './pglite-as-pg.ts';

/** A `PGlite` database, or a transaction from its `transaction()`. */
export interface PgliteClient {
  /** Runs one statement. */
  query(text: string, params?: unknown[]): Promise<{ rows: unknown[] }>;
  /** Runs several statements without parameters. */
  exec(text: string): Promise<{ rows: unknown[] }[]>;
}

/** A `PGlite` database. `Own` is the type of its transactions. */
export interface PgliteDatabase<Own> extends PgliteClient {
  /** Runs `work` in a transaction. */
  transaction<T>(work: (tx: Own) => Promise<T>): Promise<T>;
}

export const isPglite = (client: object): client is PgliteClient =>
  ['query', 'exec', 'sql'].every((name) => has(client, name));

export const isPgliteDatabase = (client: object): client is PgliteDatabase<PgliteClient> =>
  isPglite(client) && has(client, 'transaction');

/** Returns a result in the format of `pg`, which is an array for several statements. */
export async function sendToPglite(
  client: PgliteClient,
  text: string,
  params: unknown[] | undefined,
): Promise<unknown> {
  if (params !== undefined) return client.query(text, params);
  const results = await client.exec(text);
  return results.length === 1 ? results[0] : results;
}

/** PGlite would report the commit of a failed transaction as a success. */
async function expectCommittable(tx: PgliteClient): Promise<void> {
  await tx.query('select 1').catch((error: unknown) => {
    if (!isInFailedTransaction(error)) throw error;
    throw new EngineError('refused', 'PostgreSQL: a statement has failed, so the transaction was rolled back');
  });
}

export async function withPglite<T>(
  db: PgliteDatabase<PgliteClient>,
  work: TransactionWork<PgliteClient, T>,
): Promise<T> {
  const scope = new TransactionScope();
  let failure: { readonly error: unknown } | undefined;
  const run = async (tx: PgliteClient): Promise<T> => {
    const result = await work(scoped(scope, asPgClient(tx, db), ['query', 'exec', 'sql']), scope)
      .catch((error: unknown) => {
        failure = { error };
        throw error;
      })
      .finally(scope.end);
    await expectCommittable(tx);
    return result;
  };
  // The errors of the work reach the caller unchanged.
  return translatingErrors(() => db.transaction(run)).catch((error: unknown) =>
    Promise.reject(failure ? failure.error : error),
  );
}
