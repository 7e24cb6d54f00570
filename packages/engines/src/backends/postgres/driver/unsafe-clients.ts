/** Warnings of clients whose statements may run in another transaction than is meant, or whose answers are garbled. They are the application's, so only it can mend that. */
import { has, hasOnlyOne } from '../../sql/pool.ts';

interface Connection {
  /** Otherwise its commit may be on the way. */
  readonly readyForQuery?: boolean;
  getTransactionStatus?(): unknown;
}

interface Pool {
  on?(event: 'acquire', listener: (connection: Connection | undefined) => void): unknown;
}

const warn = (message: string): void => process.emitWarning(message, { code: 'QUORATE_POOL' });

const watched = new WeakSet<object>();

/** Once for each `pg.Pool`. Tests leave a transaction open on purpose, on a pool of one. */
export function warnOfOpenTransactions(client: object): void {
  if (!has(client, 'totalCount') || hasOnlyOne(client) || watched.has(client)) return;
  watched.add(client);
  let hasWarned = false;
  (client as Pool).on?.('acquire', (connection) => {
    if (hasWarned || connection?.readyForQuery !== true || connection.getTransactionStatus?.() !== 'T') return;
    hasWarned = true;
    warn(
      'a connection was returned to the pool inside a transaction: locks and other writes on it may be rolled back later. Roll back before release()',
    );
  });
}

/** `pg` reads such answers as UTF-8, which garbles numbers. No refusal: locks that nobody else wants work all the same. */
export function warnOfBinary(client: object): void {
  const { options, binary = options?.binary } = client as { options?: { binary?: unknown }; binary?: unknown };
  if (binary === true)
    warn(
      'the binary option of pg corrupts timestamps and values, which makes waits wrong: pass postgres() a client without it',
    );
}

/** Transactions of postgres.js that `once` has begun: they send nothing after their end. */
export const ownTransactions: WeakSet<object> = new WeakSet();

let hasWarnedOfVersion3 = false;

export function warnOfVersion3(tx: object): void {
  const isVersion3 = 'unsafe' in tx && ('prepare' in tx || 'release' in tx) && !('batch' in tx || 'begin' in tx);
  if (!isVersion3 || hasWarnedOfVersion3 || ownTransactions.has(tx)) return;
  hasWarnedOfVersion3 = true;
  warn(
    'after a lost connection, postgres.js 3 runs the queries of sql.begin() and sql.reserve() outside their transaction, so guard(), once() and send() protect nothing: use postgres.js 4 or pg',
  );
}
