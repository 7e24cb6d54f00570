/**
 * Bounds the transactions that Quorate opens on the application's pool. A transaction holds its connection while
 * application code runs, and that code may query the pool or open another transaction. If transactions could take every
 * connection, they would all wait for each other forever.
 *
 * So some connections stay free. With a pool of 10:
 *
 *     transactions that are not nested   up to 7
 *     plus those nested inside one       up to 8, which leaves one for queries and one for lease renewals
 *     plus those nested more deeply      up to 9
 */
import type { Instant } from '@quorate/patterns/base';
import type { PoolLimits } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';
import { stateOf } from '../process/shared-state.ts';
import { enclosingTransactions, type OpenTransaction, runInside } from '../process/transaction-nesting.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';

/** Assumed if a pool does not report `transactionsMax`: one connection for queries, and one for lease renewals. */
const NOT_FOR_TRANSACTIONS = 2;

/** Permission to open one transaction. Dispose of it when the connection is back in the pool. */
export interface TransactionSlot extends Disposable {
  /** Calls application code. The transactions that it opens count as nested. */
  run<T>(callback: () => T): T;
}

const UNLIMITED: TransactionSlot = { run: (callback) => callback(), [Symbol.dispose]() {} };

/** One limiter per nesting depth. A transaction passes through the one for its depth and through all later ones. */
function limitersFor(env: EngineEnv, transactionsMax: number): ConcurrencyLimiter[] {
  return [transactionsMax - 1, transactionsMax, transactionsMax + 1].map(
    // Even on a tiny pool, one chain of nested transactions may use whatever connections there are.
    (limit, depth) => new ConcurrencyLimiter(env, { limit: Math.max(limit, depth + 1) }),
  );
}

/** Waits for a slot on `pool`, which all coordinators share. Returns undefined if none is free by `deadline`. */
export async function acquireTransactionSlot(
  env: EngineEnv,
  pool: PoolLimits | undefined,
  deadline: Instant,
): Promise<TransactionSlot | undefined> {
  const connectionsMax = pool?.connectionsMax;
  if (pool === undefined || connectionsMax === undefined) return UNLIMITED;
  const limiters = stateOf(pool, limitersFor, () =>
    limitersFor(env, pool.transactionsMax ?? connectionsMax - NOT_FOR_TRANSACTIONS),
  );
  const transaction: OpenTransaction = { pool, outer: enclosingTransactions(), isOpen: true };
  const depth = transaction.outer.filter((each) => each.pool === pool).length;
  const permits: Disposable[] = [];
  const release = (): void => {
    transaction.isOpen = false;
    for (const permit of permits) permit[Symbol.dispose]();
  };
  for (const limiter of limiters.slice(Math.min(depth, limiters.length - 1))) {
    const permit = limiter.enter({ deadline });
    permits.push(permit);
    if (permit.decided !== undefined) await permit.decided;
    if (!permit.isGranted) return void release();
  }
  return { run: (callback) => runInside(transaction, callback), [Symbol.dispose]: release };
}
