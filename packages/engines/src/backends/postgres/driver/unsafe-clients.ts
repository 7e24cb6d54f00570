/**
 * Warns about clients that may run statements in the wrong transaction or garble results. Only the user can fix them.
 */
import { stateOf } from '../../../runtime/process/shared-state.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { has, hasOnlyOne } from '../../sql/pool.ts';

interface Connection {
  /** If false, a `commit` may be in flight. */
  readonly readyForQuery?: boolean;
  getTransactionStatus?(): unknown;
}

interface Pool {
  on?(event: 'acquire', listener: (connection: Connection | undefined) => void): unknown;
}

/**
 * Adds one listener per `pg.Pool`. A pool of one is exempt, because test suites deliberately leave a transaction open.
 */
export function watchOpenTransactions(pool: object, warnings: Warnings): void {
  if (!has(pool, 'totalCount') || hasOnlyOne(pool)) return;
  stateOf(pool, watchOpenTransactions, () =>
    (pool as Pool).on?.('acquire', (connection) => {
      if (connection?.readyForQuery !== true || connection.getTransactionStatus?.() !== 'T') return;
      warnings.once(
        'QUORATE_POOL',
        'a connection was returned to the pool inside a transaction: locks and other writes on it may be rolled back later. Roll back before release()',
      );
    }),
  );
}

/** `pg` decodes binary results as UTF-8, which garbles numbers. It is not an error, because uncontended locks work. */
export function warnOfBinary(client: object, warnings: Warnings): void {
  const { options, binary = options?.binary } = client as { options?: { binary?: unknown }; binary?: unknown };
  if (binary !== true) return;
  warnings.emit(
    'QUORATE_POOL',
    'the binary option of pg corrupts timestamps and values, which makes waits wrong: pass postgres() a client without it',
  );
}

/** Marks a postgres.js transaction that Quorate has begun and wrapped, so that it sends nothing after its end. */
export const IS_SCOPED: unique symbol = Symbol('scoped transaction');

export function warnOfVersion3(tx: object, warnings: Warnings): void {
  const isVersion3 = 'unsafe' in tx && ('prepare' in tx || 'release' in tx) && !('batch' in tx || 'begin' in tx);
  if (!isVersion3 || Reflect.get(tx, IS_SCOPED) === true) return;
  warnings.once(
    'QUORATE_POOL',
    'after a lost connection, postgres.js 3 runs the queries of sql.begin() and sql.reserve() outside their transaction, so guard(), once() and send() protect nothing: use postgres.js 4 or pg',
    { scope: globalThis },
  );
}
